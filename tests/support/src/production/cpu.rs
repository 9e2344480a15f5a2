//! Reads the CPU time of a server from `/proc`.

use std::fs;
use std::time::Duration;

/// The unit of the times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// Returns the CPU time that a process and its children have used, including the children that have ended.
/// Pass the `pid()` of a dedicated server, and subtract an earlier result.
pub fn cpu_time(pid: u32) -> Duration {
    let read_parent = || Stat::read(pid).expect("the server is running");
    loop {
        let parent = read_parent();
        let processes = fs::read_dir("/proc").expect("listing the processes").flatten();
        let stats = processes.filter_map(|entry| Stat::read(entry.file_name().to_str()?.parse().ok()?));
        let children: u32 = stats.filter(|stat| stat.parent == pid).map(|stat| stat.own_ticks).sum();

        // A child that has ended during the scan may be missing from both sums.
        if read_parent().ended_children_ticks == parent.ended_children_ticks {
            return TICK * (parent.own_ticks + parent.ended_children_ticks + children);
        }
    }
}

struct Stat {
    parent: u32,
    own_ticks: u32,
    ended_children_ticks: u32,
}

impl Stat {
    fn read(pid: u32) -> Option<Self> {
        let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;

        // The second field is the name, which can contain spaces. The numbers are those of proc_pid_stat(5).
        let (_, after_name) = text.rsplit_once(')')?;
        let field = |number: usize| after_name.split_whitespace().nth(number - 3)?.parse::<u32>().ok();
        Some(Self {
            parent: field(4)?,
            own_ticks: field(14)? + field(15)?,
            ended_children_ticks: field(16)? + field(17)?,
        })
    }
}
