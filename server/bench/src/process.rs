//! What the kernel knows of a process: processor time of its threads, resident memory; and on which processors it runs.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// Processor time of every thread of a process so far, in microseconds, by thread name.
pub(super) fn cpu_us(pid: u32) -> io::Result<BTreeMap<String, f64>> {
    let mut times = BTreeMap::new();
    for entry in std::fs::read_dir(format!("/proc/{pid}/task"))? {
        let path = entry?.path();
        // A thread that ended between the two calls has no more to say.
        let (Ok(name), Ok(stat)) =
            (std::fs::read_to_string(path.join("comm")), std::fs::read_to_string(path.join("schedstat")))
        else {
            continue;
        };
        let ns: f64 = stat.split(' ').next().and_then(|ns| ns.parse().ok()).unwrap_or(0.0);
        *times.entry(name.trim().to_owned()).or_insert(0.0) += ns / 1000.0;
    }
    Ok(times)
}

/// Processor time of a server process so far, in microseconds: of all threads, and of those of its edge.
pub(super) fn server_cpu_us(pid: u32) -> io::Result<(f64, f64)> {
    let threads =
        cpu_us(pid).map_err(|error| io::Error::new(error.kind(), format!("server process {pid}: {error}")))?;
    let edge = threads.iter().filter(|(name, _)| name.starts_with("edge-")).map(|(_, us)| us).sum();
    Ok((threads.values().sum(), edge))
}

/// Resident memory of a process, in bytes.
pub(super) fn rss_bytes(pid: u32) -> io::Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let kb = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .and_then(|rest| rest.trim().trim_end_matches(" kB").parse::<u64>().ok())
        .ok_or_else(|| io::Error::other(format!("/proc/{pid}/status has no VmRSS field")))?;
    Ok(kb * 1024)
}

/// Keeps this process away from the servers: they get the first processor, it gets the others. Returns the servers';
/// with a single one they share it, and there is nothing to pin. Once in a process, for what it counts is what it may
/// use.
pub(super) fn pin_apart() -> io::Result<Option<usize>> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    if cores < 2 {
        return Ok(None);
    }
    pin(&(1..cores).collect::<Vec<_>>())?;
    Ok(Some(0))
}

/// Keeps this whole process on some processors: all of its threads, and those that it starts later.
fn pin(cpus: &[usize]) -> io::Result<()> {
    for entry in std::fs::read_dir("/proc/self/task")? {
        let thread: i32 = entry?.file_name().to_string_lossy().parse().map_err(io::Error::other)?;
        marchland_os::pin_thread(thread, cpus)?;
    }
    Ok(())
}

/// The kernel's count for a process or thread. A thread can end meanwhile, and a kernel can lack this accounting.
fn written(task: &Path) -> Option<u64> {
    let counts = std::fs::read_to_string(task.join("io")).ok()?;
    counts.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok())
}

/// All that a process has written so far, in whole pages, as `iotop` shows it.
pub(super) fn charged_bytes(pid: u32) -> u64 {
    written(&Path::new("/proc").join(pid.to_string())).unwrap_or(0)
}

/// The bytes that a node has caused to be written to disks so far, without its raft log. That fills a whole segment
/// with zeros at a time, which a short run would either miss or overstate.
pub(super) fn written_bytes(pid: u32) -> io::Result<u64> {
    let process = Path::new("/proc").join(pid.to_string());
    let tasks = std::fs::read_dir(process.join("task"))?.flatten().map(|entry| entry.path());
    let logs = tasks.filter(|task| std::fs::read(task.join("comm")).is_ok_and(|name| name.starts_with(b"raft-log")));
    let by_log = logs.filter_map(|task| written(&task)).sum();
    Ok(charged_bytes(pid).saturating_sub(by_log))
}
