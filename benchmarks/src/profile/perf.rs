//! Attaches Linux's `perf` to running processes.

use anyhow::{Context, Result, bail, ensure};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

/// A running `perf`. It records for as long as its child `cat` lives. An echo from `cat` shows that recording has
/// begun, and `cat` exits when its input closes, which also happens if this program ends.
pub struct Perf {
    child: Child,
    file: PathBuf,
}

impl Perf {
    pub fn attach(words: &str, pids: &[u32], folder: &Path) -> Result<Perf> {
        let (file, pids) = (folder.join("perf.out"), pids.iter().map(u32::to_string).collect::<Vec<_>>().join(","));
        let mut command = perf(words);
        command.arg("-o").arg(&file).args(["-p", &pids, "--", "cat"]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (input, output) = child.stdin.as_mut().zip(child.stdout.as_mut()).context("no pipes to perf")?;
        if input.write_all(b"\n").and_then(|()| output.read_exact(&mut [0])).is_err() {
            said(child.wait_with_output()?)?;
            bail!("perf exited right after it started");
        }
        Ok(Perf { child, file })
    }

    /// Stops `perf stat`, and returns the sum of its event counts.
    pub fn count(self) -> Result<f64> {
        said(self.child.wait_with_output()?)?;
        sum(&std::fs::read_to_string(self.file)?)
    }

    /// Stops `perf record`, and returns its samples as text.
    pub fn script(self) -> Result<String> {
        said(self.child.wait_with_output()?)?;
        said(perf("script --no-inline -F comm,ip,sym -i").arg(self.file).output()?)
    }
}

/// Uprobes on an allocator's entry points. They slow down only a process that is being measured, and are removed when
/// this is dropped.
pub struct Probes {
    pub events: String,
}

impl Probes {
    pub fn mimalloc(node: &Path) -> Result<Probes> {
        Probes::add("rust", node, &["mi_malloc_aligned", "mi_zalloc_aligned", "mi_realloc_aligned"])
    }

    /// Adds probes to libc's allocator. The node uses the same libc as this program.
    pub fn malloc() -> Result<Probes> {
        let maps = std::fs::read_to_string("/proc/self/maps")?;
        let libc = maps.split_whitespace().find(|word| word.contains("/libc.so")).context("libc.so is not loaded")?;
        Probes::add("libc", Path::new(libc), &["malloc", "calloc", "realloc"])
    }

    fn add(name: &str, file: &Path, functions: &[&str]) -> Result<Probes> {
        let group = format!("commons_{name}_{}", std::process::id());
        let probes = Probes { events: format!("{group}:*") };
        let added = functions.iter().map(|function| format!("--add={group}:{function}={function}"));
        said(perf("probe --no-demangle -f -x").arg(file).args(added).output()?)?;
        Ok(probes)
    }
}

impl Drop for Probes {
    fn drop(&mut self) {
        let _ = perf("probe -d").arg(&self.events).output();
    }
}

fn perf(words: &str) -> Command {
    let mut command = Command::new("perf");
    command.args(words.split(' ')).env("LC_ALL", "C");
    command
}

/// Returns the standard output of perf. If perf failed, it returns an error with the beginning of perf's error output.
fn said(output: Output) -> Result<String> {
    let why = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "perf: {}", why.split_whitespace().take(40).collect::<Vec<_>>().join(" "));
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn sum(csv: &str) -> Result<f64> {
    // Without permission to profile the kernel, perf counts only in user mode, where no context switches occur.
    ensure!(!csv.contains("context-switches:u"), "kernel.perf_event_paranoid forbids profiling the kernel");
    let counts = csv.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(','));
    counts.map(|(count, _)| count.parse::<f64>().with_context(|| format!("perf: {count}"))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_that_perf_could_not_count_are_an_error_and_not_zero() {
        assert_eq!(sum("# started\n\n26,,a,483,100.00,,\n4,,b,483,100.00,,\n").unwrap(), 30.0);
        assert!(sum("<not supported>,,a,0,100.00,,\n").is_err() && sum("0,,context-switches:u,1,100.00,,\n").is_err());
    }
}
