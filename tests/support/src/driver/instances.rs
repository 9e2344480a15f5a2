//! Starts, replaces and stops the instances of one program, and keeps the logs of those that have exited.

use std::cell::Cell;
use std::time::Duration;

use super::{STEP_TIMEOUT, StepError};
use crate::kafka::RequestFault;
use crate::process::{Launch, Process};
use crate::proxy::Proxy;

/// Prepares the processes of an [`InstanceGroup`].
pub trait Launcher {
    /// Prepares a process for the [`Instance`] with these fields.
    fn launch(&self, name: &str, client: &str, proxy: Option<&Proxy>) -> Launch;

    /// Starts the database proxy of a new instance, if each instance has its own.
    fn new_proxy(&self) -> Option<Proxy> {
        None
    }
}

/// One instance. A restart replaces only its process.
pub struct Instance {
    /// The `group.instance.id`, or empty for a dynamic member.
    pub name: &'static str,
    /// The `client.id`, by which a [`Network`](crate::kafka::Network) recognises the instance.
    pub client: String,
    /// The current process.
    pub process: Process,
    /// The proxy between the instance and its database.
    pub proxy: Option<Proxy>,
    /// The request to a broker that a fault is holding.
    pub held: Cell<Option<RequestFault>>,
}

/// The instances of one program. Its methods refer to an instance by its index in `running`.
pub struct InstanceGroup<L> {
    /// Changes to the launcher apply to the processes that start afterwards.
    pub launcher: L,
    /// The current instances.
    pub running: Vec<Instance>,
    exited: Vec<(&'static str, Process)>,
    started: usize,
}

impl<L: Launcher> InstanceGroup<L> {
    /// Starts an instance for each name.
    pub fn new(launcher: L, names: &[&'static str]) -> Self {
        let mut group = Self { launcher, running: Vec::new(), exited: Vec::new(), started: 0 };
        for name in names {
            group.start(name);
        }
        group
    }

    /// Starts another instance, and returns its index.
    pub fn start(&mut self, name: &'static str) -> usize {
        self.start_behind(name, self.launcher.new_proxy())
    }

    /// Like [`Self::start`], with the given database proxy.
    pub fn start_behind(&mut self, name: &'static str, proxy: Option<Proxy>) -> usize {
        self.started += 1;
        let client = format!("instance-{}", self.started);
        let process = self.launcher.launch(name, &client, proxy.as_ref()).start();
        self.running.push(Instance { name, client, process, proxy, held: Cell::default() });
        self.running.len() - 1
    }

    /// Returns the current process of an instance.
    pub fn process(&self, index: usize) -> &Process {
        &self.running[index].process
    }

    /// Replaces a process that has exited or is about to exit.
    pub fn restart(&mut self, index: usize) {
        self.restart_as(index, |launch| launch);
    }

    /// Like [`Self::restart`], with a change to the environment of the new process.
    pub fn restart_as(&mut self, index: usize, change: impl FnOnce(Launch) -> Launch) {
        let Instance { name, client, process, proxy, .. } = &mut self.running[index];
        let successor = change(self.launcher.launch(name, client, proxy.as_ref())).start();
        self.exited.push((name, std::mem::replace(process, successor)));
    }

    /// Kills a process with SIGKILL, and starts its successor at once.
    pub fn kill_and_restart(&mut self, index: usize) {
        self.process(index).kill9();
        self.restart(index);
    }

    /// Stops the instances one after another, and then starts all of them again.
    pub async fn restart_all(&mut self) -> Result<(), StepError> {
        for index in 0..self.running.len() {
            self.stop(index).await?;
        }
        for index in 0..self.running.len() {
            self.restart(index);
        }
        Ok(())
    }

    /// Removes an instance whose process has exited. The indexes of later instances decrease by one.
    pub fn remove_exited(&mut self, index: usize) {
        let Instance { name, process, .. } = self.running.remove(index);
        self.exited.push((name, process));
    }

    /// Sends SIGTERM to an instance, which must then exit with 0.
    pub async fn stop(&self, index: usize) -> Result<(), StepError> {
        self.process(index).terminate();
        clean_exit(self.process(index)).await
    }

    /// Stops all instances at the same time. It waits for each, even if another one has failed.
    pub async fn stop_all(&self) -> Result<(), StepError> {
        self.processes().for_each(Process::terminate);
        let mut result = Ok(());
        for process in self.processes() {
            result = result.and(clean_exit(process).await);
        }
        result
    }

    /// Like [`until`](super::until), but fails as soon as a process has exited.
    pub async fn until(
        &self,
        what: &str,
        interval: Duration,
        mut holds: impl AsyncFnMut() -> bool,
    ) -> Result<(), StepError> {
        let all_run = || self.processes().all(Process::is_running);
        super::until(what, interval, async || !all_run() || holds().await).await?;
        if all_run() {
            Ok(())
        } else {
            Err(StepError(format!("an instance exited while waiting until {what}")))
        }
    }

    /// Panics with the logs of the current processes if a step has failed.
    #[track_caller]
    pub fn require(&self, step: Result<(), StepError>) {
        let Err(error) = step else { return };
        for Instance { name, process, .. } in &self.running {
            eprintln!("-- {name} ({})\n{}", process.pid(), process.text());
        }
        panic!("{error}");
    }

    /// Returns the current processes.
    pub fn processes(&self) -> impl Iterator<Item = &Process> {
        self.running.iter().map(|instance| &instance.process)
    }

    /// Returns the database proxies of all instances.
    pub fn proxies(&self) -> impl Iterator<Item = &Proxy> {
        self.running.iter().filter_map(|instance| instance.proxy.as_ref())
    }

    /// Counts the log lines of the current processes that contain `text`.
    pub fn count_lines(&self, text: &str) -> usize {
        self.processes().flat_map(Process::lines).filter(|line| line.text.contains(text)).count()
    }

    /// Returns a unique name and the log of every process, including those that have exited.
    pub fn logs(&self) -> impl Iterator<Item = (String, String)> {
        let running = self.running.iter().map(|instance| (instance.name, &instance.process));
        let exited = self.exited.iter().map(|(name, process)| (*name, process));
        exited
            .chain(running)
            .map(|(name, process)| (format!("instance-{name}{}", process.pid()), process.text()))
    }
}

async fn clean_exit(process: &Process) -> Result<(), StepError> {
    match process.wait_exit(STEP_TIMEOUT).await {
        0 => Ok(()),
        code => Err(StepError(format!("an instance exited with {code} after SIGTERM"))),
    }
}
