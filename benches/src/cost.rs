//! Reads the CPU time and the peak memory of processes from /proc.

use std::collections::BTreeMap;
use std::fs;

/// The CPU seconds by thread name and the peak resident memory of a process at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sample {
    /// Seconds since 1970.
    pub(crate) at: f64,
    pub(crate) threads: BTreeMap<String, f64>,
    pub(crate) peak_mb: f64,
}

/// Samples a process. Returns `None` if it has exited.
pub(crate) fn sample(pid: u32) -> Option<Sample> {
    let mut threads = BTreeMap::new();
    for task in fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten() {
        let read = |file: &str| fs::read_to_string(task.path().join(file)).ok();
        let (Some(name), Some(schedule)) = (read("comm"), read("schedstat")) else { continue };
        let nanos: f64 = schedule.split(' ').next()?.parse().ok()?;
        *threads.entry(name.trim().to_owned()).or_insert(0.0) += nanos / 1e9;
    }

    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kilobytes: f64 = peak.trim().trim_end_matches(" kB").trim().parse().ok()?;
    Some(Sample { at: now(), threads, peak_mb: kilobytes / 1024.0 })
}

/// Returns the seconds since 1970, from the same clock as the server's commit times.
pub(crate) fn now() -> f64 {
    std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .expect("a clock after 1970")
        .as_secs_f64()
}

/// Returns each thread's CPU seconds in an interval, using the samples that are nearest to its ends.
pub(crate) fn within(samples: &[Sample], from: f64, to: f64) -> BTreeMap<String, f64> {
    let near = |time: f64| samples.iter().min_by(|a, b| (a.at - time).abs().total_cmp(&(b.at - time).abs()));
    let (Some(first), Some(last)) = (near(from), near(to)) else { return BTreeMap::new() };
    let spent = |(name, seconds): (&String, &f64)| {
        (name.clone(), (seconds - first.threads.get(name).copied().unwrap_or(0.0)).max(0.0))
    };
    last.threads.iter().map(spent).collect()
}

/// Returns the CPU seconds of a process and its children, including those that have exited and been reaped.
pub(crate) fn cpu_with_children(pid: u32) -> f64 {
    let own = stat(pid).map_or(0.0, |stat| stat.own + stat.waited_for);
    let children = fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| {
        let child = entry.file_name().to_str()?.parse().ok()?;
        stat(child).filter(|stat| stat.parent == pid).map(|stat| stat.own)
    });
    own + children.sum::<f64>()
}

struct Stat {
    parent: u32,
    own: f64,
    waited_for: f64,
}

fn stat(pid: u32) -> Option<Stat> {
    /// Linux reports these times in hundredths of a second, regardless of the kernel's tick rate.
    const TICKS: f64 = 100.0;
    let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The process name is in parentheses, and may contain spaces.
    let fields: Vec<&str> = text.rsplit_once(") ")?.1.split(' ').collect();
    let seconds = |index: usize| Some(fields.get(index)?.parse::<f64>().ok()? / TICKS);
    Some(Stat {
        parent: fields.get(1)?.parse().ok()?,
        own: seconds(11)? + seconds(12)?,
        waited_for: seconds(13)? + seconds(14)?,
    })
}

/// Prints the load average, which shows how reliable the absolute figures are.
pub(crate) fn print_load() {
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let cores = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    eprintln!("load {} on {cores} cores", load.split(' ').take(3).collect::<Vec<_>>().join(" "));
}
