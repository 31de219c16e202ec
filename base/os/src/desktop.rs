//! The process table on macOS and Windows. A development cluster needs no tuning, so those functions do nothing.
#![allow(missing_docs, reason = "linux.rs documents these items")]

use std::fs::File;
use std::io;
use std::process::Command;
use std::time::Duration;

use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System, UpdateKind};

use crate::{Descriptor, Process, Usage};

fn inspect(which: ProcessesToUpdate<'_>, what: ProcessRefreshKind) -> Option<System> {
    let mut system = System::new().ok()?;
    system.refresh_processes_specifics(which, false, what);
    Some(system)
}

pub fn processes() -> Vec<Process> {
    let what = ProcessRefreshKind::nothing().with_cwd(UpdateKind::Always).with_cmd(UpdateKind::Always);
    let read = |it: &sysinfo::Process| Some(Process { folder: it.cwd()?.into(), arguments: it.cmd().into() });
    inspect(ProcessesToUpdate::All, what)
        .iter()
        .flat_map(|system| system.processes().values())
        .filter_map(read)
        .collect()
}

pub fn usage() -> Usage {
    let pid = Pid::from_u32(std::process::id());
    let system = inspect(ProcessesToUpdate::Some(&[pid]), ProcessRefreshKind::nothing().with_cpu().with_memory());
    let process = system.as_ref().and_then(|system| system.process(pid));
    let cpu_s = process.map(|it| it.accumulated_cpu_time() as f64 / 1e3);
    Usage { cpu_s, resident_bytes: process.map(sysinfo::Process::memory), descriptors: None }
}

pub fn thread_id() -> i32 {
    0
}

pub fn set_niceness(_: i32, _: i32) -> io::Result<()> {
    Ok(())
}

pub fn pin_thread(_: i32, _: &[usize]) -> io::Result<()> {
    Ok(())
}

pub fn pin_child(_: &mut Command, _: usize) {}

pub fn begin_writing_back(_: &File, _: u64, _: u64) {}

pub fn drop_cached_pages(_: &File) {}

pub fn limit_unsent(_: Descriptor<'_>, _: u32) -> io::Result<()> {
    Ok(())
}

pub fn limit_unacknowledged(_: Descriptor<'_>, _: Duration) -> io::Result<()> {
    Ok(())
}

pub fn limit_allocator(_: i32) -> io::Result<()> {
    Ok(())
}

pub fn restrict_name_service() {}
