//! Runs stores as child processes. Each has its own directory and port, is stopped by pid, and ends with this program.

use crate::machine::CpuTime;
use anyhow::{Context, Result, bail};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub const PREFIX: &str = "commons-bench-";
const READY_WITHIN: Duration = Duration::from_secs(120);

/// The temporary directory that holds the data of all stores. It is removed when dropped.
#[derive(Debug)]
pub struct ScratchDir(TempDir);

impl ScratchDir {
    pub fn new(under: &Path) -> Result<ScratchDir> {
        fs::create_dir_all(under).with_context(|| format!("cannot create {}", under.display()))?;
        sweep(under, fs::remove_dir_all);
        let dir = TempDir::with_prefix_in(format!("{PREFIX}{}-", std::process::id()), under);
        dir.map(ScratchDir).with_context(|| format!("cannot create a directory in {}", under.display()))
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Creates a new subdirectory whose name starts with `name`.
    pub fn folder(&self, name: &str) -> Result<PathBuf> {
        let dir = TempDir::with_prefix_in(format!("{name}-"), self.path());
        Ok(dir.with_context(|| format!("cannot create a directory in {}", self.path().display()))?.keep())
    }
}

/// Removes the directories of benchmarks that were killed. A directory's name contains its owner's pid.
pub fn sweep(under: &Path, remove: fn(PathBuf) -> std::io::Result<()>) {
    for entry in fs::read_dir(under).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let pid = name.strip_prefix(PREFIX).and_then(|rest| rest.split('-').next()?.parse::<u32>().ok());
        if pid.is_some_and(|pid| !Path::new(&format!("/proc/{pid}")).exists()) {
            let _ = remove(entry.path());
        }
    }
}

/// Returns a loopback address that is currently unused.
pub fn free_address() -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("no free port on loopback")?;
    Ok(listener.local_addr()?)
}

/// Repeats `attempt` until it succeeds. After the deadline it returns the last error.
pub async fn until<T>(mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + READY_WITHIN;
    loop {
        match attempt().await {
            // tidy: sleep because there is no notification when another process is ready; the loop has a deadline
            Err(_) if Instant::now() < deadline => tokio::time::sleep(Duration::from_millis(20)).await,
            ended => return ended,
        }
    }
}

/// A running store process. Dropping this value kills the process.
#[derive(Debug)]
pub struct Process {
    command: Command,
    child: Child,
    output: PathBuf,
}

impl Process {
    /// Starts `program` in `folder`, with its output in the file `log` there. The process ends when this program does,
    /// for any reason.
    pub fn start<'a>(
        folder: &Path,
        program: impl AsRef<OsStr>,
        args: impl IntoIterator<Item = &'a str>,
    ) -> Result<Process> {
        let output = folder.join("log");
        let out = File::create(&output)?;
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL"]).arg(program).args(args).current_dir(folder);
        for name in ["COMMONS_NODE", "COMMONS_TOKEN", "COMMONS_TOKEN_FILE", "RUST_LOG"] {
            command.env_remove(name);
        }
        command.env("COMMONS_TEST_LOOPBACK_ONLY", "1");
        command.stdin(Stdio::null()).stderr(out.try_clone()?).stdout(out);
        let child = command.spawn().with_context(|| format!("cannot start {command:?}"))?;
        Ok(Process { command, child, output })
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the pids of the process and of its children.
    pub fn family(&self) -> Vec<u32> {
        let threads = fs::read_dir(format!("/proc/{}/task", self.pid())).into_iter().flatten().flatten();
        let children: String = threads.flat_map(|thread| fs::read_to_string(thread.path().join("children"))).collect();
        children.split_whitespace().flat_map(str::parse).chain([self.pid()]).collect()
    }

    /// Returns the CPU time of the process and of its children, including those that have exited.
    pub fn cpu_time(&self) -> Duration {
        self.family().into_iter().flat_map(CpuTime::with_children).sum()
    }

    /// Returns the milliseconds of CPU time since an earlier reading of [`Process::cpu_time`].
    pub fn cpu_ms_since(&self, before: Duration) -> f64 {
        self.cpu_time().saturating_sub(before).as_secs_f64() * 1e3
    }

    /// Waits until the process listens at `at`, or returns an error that explains why it did not start.
    pub async fn listens(&mut self, at: SocketAddr) -> Result<()> {
        let ended = until(async || match self.child.try_wait()? {
            None => Ok(tokio::net::TcpStream::connect(at).await.map(|_| None)?),
            ended => Ok(ended),
        });
        match ended.await {
            Ok(None) => Ok(()),
            Ok(Some(status)) => bail!("the store exited with {status}; its output was:\n{}", self.output()),
            Err(_) => {
                bail!("nothing listens at {at} after {READY_WITHIN:?}; the store's output was:\n{}", self.output())
            }
        }
    }

    /// Kills the process, like `kill -9`.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    pub fn restart(&mut self) -> Result<()> {
        self.child = self.command.spawn()?;
        Ok(())
    }

    pub fn resident_mib(&self) -> Result<f64> {
        resident_mib(self.pid())
    }

    pub fn output(&self) -> String {
        fs::read_to_string(&self.output).unwrap_or_default()
    }
}

pub fn resident_mib(pid: u32) -> Result<f64> {
    memory_mib(pid, "VmRSS:")
}

/// Returns the resident memory without mapped files, such as the binary.
pub fn anonymous_mib(pid: u32) -> Result<f64> {
    memory_mib(pid, "RssAnon:")
}

fn memory_mib(pid: u32, name: &str) -> Result<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let kib = status.lines().find_map(|line| line.strip_prefix(name)?.strip_suffix("kB"));
    Ok(kib.with_context(|| format!("the status has no {name}"))?.trim().parse::<f64>()? / 1024.0)
}

impl Drop for Process {
    fn drop(&mut self) {
        // For profile-guided optimisation: a node writes its profile only if it exits normally.
        let counts = std::env::var_os("LLVM_PROFILE_FILE").is_some() && matches!(self.child.try_wait(), Ok(None));
        let mut stop = Command::new("sh");
        if counts && stop.args(["-c", &format!("kill {}", self.pid())]).status().is_ok_and(|status| status.success()) {
            let _ = self.child.wait();
        }
        self.kill();
    }
}
