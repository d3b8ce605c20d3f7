//! Describes the machine, and measures the CPU time of processes.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The unit of the CPU times in /proc, regardless of the kernel's tick rate.
const TICK: Duration = Duration::from_millis(10);

/// The CPU time that a process has used so far, in user mode and in kernel mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CpuTime {
    pub user: Duration,
    pub system: Duration,
}

impl CpuTime {
    pub fn of(pid: u32) -> Result<CpuTime> {
        CpuTime::read(pid, 14)
    }

    /// Returns the CPU time of a process and of its exited children, such as those in which Redis rewrites its log.
    pub fn with_children(pid: u32) -> Result<Duration> {
        Ok(CpuTime::of(pid)?.all() + CpuTime::read(pid, 16)?.all())
    }

    /// Reads the user time from field number `field` of `/proc/PID/stat`, and the kernel time from the next field.
    fn read(pid: u32, field: usize) -> Result<CpuTime> {
        let text = fs::read_to_string(format!("/proc/{pid}/stat")).with_context(|| format!("process {pid} is gone"))?;
        // The second field is the process name in parentheses, which may contain any character.
        let after_name = text.rsplit_once(')').context("/proc/PID/stat")?.1;
        let mut ticks = after_name.split_whitespace().skip(field - 3).map(|field| field.parse::<u32>());
        let mut next = || Ok::<_, anyhow::Error>(TICK * ticks.next().context("/proc/PID/stat ends early")??);
        Ok(CpuTime { user: next()?, system: next()? })
    }

    /// Returns the total CPU time of these processes, skipping any that have exited.
    pub fn together(pids: &[u32]) -> CpuTime {
        let each = pids.iter().filter_map(|&pid| CpuTime::of(pid).ok());
        each.fold(CpuTime::default(), |sum, used| CpuTime {
            user: sum.user + used.user,
            system: sum.system + used.system,
        })
    }

    pub fn own() -> Result<CpuTime> {
        CpuTime::of(std::process::id())
    }

    /// Returns the CPU time of the children for which this program has waited.
    pub fn of_own_children() -> Result<CpuTime> {
        CpuTime::read(std::process::id(), 16)
    }

    pub fn since(self, before: CpuTime) -> CpuTime {
        CpuTime { user: self.user.saturating_sub(before.user), system: self.system.saturating_sub(before.system) }
    }

    pub fn all(self) -> Duration {
        self.user + self.system
    }
}

/// Returns the user-mode CPU time of all processes on all cores since boot.
pub fn user_time() -> Result<Duration> {
    let text = fs::read_to_string("/proc/stat")?;
    let line = text.lines().next().context("/proc/stat")?;
    let mut ticks = line.split_whitespace().skip(1).map(|field| field.parse::<u32>());
    let mut next = || Ok::<_, anyhow::Error>(ticks.next().context("/proc/stat")??);
    Ok(TICK * (next()? + next()?))
}

pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, |n| n.get())
}

/// Describes the machine on which the benchmark ran, for the report.
pub fn described(folder: &Path, filesystem: &str, fsync: (Duration, Duration), versions: Value) -> Value {
    let line = |path: &str, starts: &str| {
        let text = fs::read_to_string(path).unwrap_or_default();
        let found = text.lines().find(|line| line.starts_with(starts)).unwrap_or_default();
        found.rsplit(':').next().unwrap_or_default().trim().to_string()
    };
    let kernel = line("/proc/sys/kernel/osrelease", "");
    let ms = |time: Duration| (time.as_secs_f64() * 1e6).round() / 1e3;
    json!({
        "cpu": line("/proc/cpuinfo", "model name"),
        "cores": cores(),
        "memory": line("/proc/meminfo", "MemTotal"),
        "kernel": kernel,
        "load_before": line("/proc/loadavg", ""),
        "versions": versions,
        "filesystem": filesystem,
        "folder": folder.display().to_string(),
        "write_and_fdatasync_4k_ms": { "growing": ms(fsync.0), "in_place": ms(fsync.1) },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cpu_time_of_the_current_process_is_measured() {
        let before = CpuTime::own().unwrap();
        let mut n = 1_u64;
        while CpuTime::own().unwrap().since(before).all() < TICK * 3 {
            (0..100_000).for_each(|_| n = std::hint::black_box(n.wrapping_mul(3)));
        }
        assert!(user_time().unwrap() >= CpuTime::own().unwrap().user);
    }
}
