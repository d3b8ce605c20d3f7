//! Finds out how much memory the process may use: the machine's, or less if a control group limits it.

use std::path::Path;

/// The memory limit that is assumed if the system does not report one.
const UNKNOWN: u64 = 4 << 30;

/// Returns the limit in bytes.
pub fn limit() -> u64 {
    limit_from(&|path| std::fs::read_to_string(path).ok()).unwrap_or(UNKNOWN)
}

fn limit_from(read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let machine = read(Path::new("/proc/meminfo")).and_then(|info| {
        let kib: u64 = info.split_once("MemTotal:")?.1.split_whitespace().next()?.parse().ok()?;
        Some(kib << 10)
    });
    let mut limits: Vec<u64> = machine.into_iter().collect();
    for line in read(Path::new("/proc/self/cgroup")).unwrap_or_default().lines() {
        let (root, files, group): (_, &[&str], _) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("/sys/fs/cgroup", &["memory.max", "memory.high"], group),
            [_, "memory", group] => ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"], group),
            _ => continue,
        };
        // The limits of all ancestor control groups apply. A container may see only its own, mounted at the root.
        for ancestor in Path::new(group.trim_start_matches('/')).ancestors() {
            let texts = files.iter().filter_map(|file| read(&Path::new(root).join(ancestor).join(file)));
            // A control group without a limit contains `max` or a huge number.
            limits.extend(texts.filter_map(|text| text.trim().parse::<u64>().ok()));
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        let system = [("/proc/meminfo", "MemTotal:   8 kB\nMemFree: 1 kB\n"), ("/proc/self/cgroup", groups)];
        limit_from(&|path| {
            system.iter().chain(files).find(|(name, _)| path == Path::new(name)).map(|(_, text)| text.to_string())
        })
    }

    #[test]
    fn the_limit_is_the_smallest_of_the_machines_memory_and_all_cgroup_limits() {
        let unit =
            [("/sys/fs/cgroup/a.slice/b.service/memory.max", "max\n"), ("/sys/fs/cgroup/a.slice/memory.max", "500\n")];
        assert_eq!(limit("0::/a.slice/b.service\n", &unit), Some(500));
        assert_eq!(
            limit("0::/\n", &[("/sys/fs/cgroup/memory.max", "700\n"), ("/sys/fs/cgroup/memory.high", "600\n")]),
            Some(600)
        );
        let version_1 = "/sys/fs/cgroup/memory/memory.limit_in_bytes";
        assert_eq!(limit("4:memory:/docker/abc\n1:cpu:/\n0::/\n", &[(version_1, "300\n")]), Some(300));
        assert_eq!(limit("4:memory:/\n", &[(version_1, "9223372036854771712\n")]), Some(8192));
    }
}
