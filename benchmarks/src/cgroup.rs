//! Caps the CPU time of a child process, with a control group (version 1 or 2) that exists only for that process.

use crate::processes::{PREFIX, Process, sweep};
use anyhow::{Context, Result};
use std::fs;
use std::path::{Path, PathBuf};

/// The period over which the CPU cap is enforced. With the kernel's default of 100 ms, a capped node would be paused
/// for most of each long period.
const PERIOD_US: f64 = 10_000.0;

/// A cap on one process. Dropping it lifts the cap and removes the control group.
pub struct Cap {
    group: PathBuf,
    /// The control group that the process came from.
    origin: PathBuf,
    pid: u32,
}

impl Cap {
    /// Limits `process` to this share of a core. It fails if this user may not create control groups.
    pub fn new(process: &Process, cores: f64) -> Result<Cap> {
        let own = own_group(&fs::read_to_string("/proc/mounts")?, &fs::read_to_string("/proc/self/cgroup")?);
        let origin = own.context("no control group has the CPU controller")?;
        let is_version_1 = origin.join("cpu.cfs_quota_us").exists();
        // In version 2, a group with processes cannot pass controllers to its children, unless it is the root.
        let controls_cpu = |group: &&Path| {
            let controllers = fs::read_to_string(group.join("cgroup.subtree_control")).unwrap_or_default();
            is_version_1 || controllers.split_whitespace().any(|name| name == "cpu")
        };
        let parent = origin.ancestors().take(2).find(controls_cpu).context("the CPU controller is not delegated")?;
        sweep(parent, fs::remove_dir);
        let group = parent.join(format!("{PREFIX}{}-{}", std::process::id(), process.pid()));
        fs::create_dir(&group).with_context(|| format!("cannot create {}", group.display()))?;
        let cap = Cap { group, origin, pid: process.pid() };
        let quota_us = (cores * PERIOD_US).round();
        if is_version_1 {
            cap.write("cpu.cfs_period_us", PERIOD_US)?;
            cap.write("cpu.cfs_quota_us", quota_us)?;
        } else {
            cap.write("cpu.max", format!("{quota_us} {PERIOD_US}"))?;
        }
        cap.write("cgroup.procs", cap.pid)?;
        Ok(cap)
    }

    fn write(&self, file: &str, value: impl ToString) -> Result<()> {
        let path = self.group.join(file);
        fs::write(&path, value.to_string()).with_context(|| format!("cannot write {}", path.display()))
    }
}

impl Drop for Cap {
    fn drop(&mut self) {
        // Move the process out first, because only an empty control group can be removed. If this fails, the next run
        // removes the group.
        let _ = fs::write(self.origin.join("cgroup.procs"), self.pid.to_string());
        let _ = fs::remove_dir(&self.group);
    }
}

/// Returns the directory of this process's group in the hierarchy that has the CPU controller.
fn own_group(mounts: &str, memberships: &str) -> Option<PathBuf> {
    let has_cpu = |list: &str| list.split(',').any(|name| name == "cpu");
    let find = |is_version_1: bool| {
        let mount = mounts.lines().find_map(|line| match line.split(' ').collect::<Vec<_>>()[..] {
            [_, path, "cgroup", options, ..] if is_version_1 && has_cpu(options) => Some(path),
            [_, path, "cgroup2", ..] if !is_version_1 => Some(path),
            _ => None,
        })?;
        let mut groups = memberships.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
        let (_, group) = groups.find(|(list, _)| if is_version_1 { has_cpu(list) } else { list.is_empty() })?;
        Some(Path::new(mount).join(group.trim_start_matches('/')))
    };
    find(true).or_else(|| find(false))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hierarchy_with_the_cpu_controller_is_found() {
        let unified = "cgroup2 /c/unified cgroup2 rw 0 0\n";
        let both = format!("{unified}cgroup /c/set cgroup rw,cpuset 0 0\ncgroup /c/cpu cgroup rw,cpu,cpuacct 0 0\n");
        let memberships = "3:cpuset:/other\n1:cpu,cpuacct:/old\n0::/new/scope\n";
        assert_eq!(own_group(&both, memberships), Some("/c/cpu/old".into()));
        assert_eq!(own_group(unified, memberships), Some("/c/unified/new/scope".into()));
        assert_eq!(own_group("proc /proc proc rw 0 0\n", memberships), None);
    }
}
