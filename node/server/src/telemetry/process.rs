//! Reads the CPU time, memory, threads and open files of this process from Linux's `/proc`.

use std::time::Duration;

/// Linux reports CPU time in hundredths of a second, regardless of the kernel's tick rate.
const TICK_MS: u64 = 10;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub cpu: Duration,
    pub resident_bytes: u64,
    /// The resident memory without mapped files, such as the binary.
    pub anonymous_bytes: u64,
    pub threads: u64,
}

/// Returns the resource usage of this process, or `None` on a system without `/proc`.
pub(super) fn usage() -> Option<Usage> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    // Fields are numbered as in proc(5). The second field is a name in parentheses, which may contain spaces.
    let field = |number: usize| stat.rsplit_once(')')?.1.split_whitespace().nth(number - 3)?.parse::<u64>().ok();
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let bytes = |name| Some(status.split_once(name)?.1.split_whitespace().next()?.parse::<u64>().ok()? << 10);
    let cpu = Duration::from_millis((field(14)? + field(15)?) * TICK_MS);
    Some(Usage {
        cpu,
        resident_bytes: bytes("VmRSS:")?,
        anonymous_bytes: bytes("RssAnon:").unwrap_or(0),
        threads: field(20)?,
    })
}

/// How many files and sockets are open.
pub(super) fn open_files() -> Option<usize> {
    Some(std::fs::read_dir("/proc/self/fd").ok()?.count())
}
