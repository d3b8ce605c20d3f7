//! Manages a node's process across restarts.

use crate::http::Http;
use crate::setup::{Setup, Verb};
use crate::{TOKEN, wait};
use anyhow::{Context, Result, bail, ensure};
use client::Client;
use serde_json::Value;
use std::fs::OpenOptions;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

/// The time limit for a start. It lets the slowest test machine replay its log and win its elections.
const READY_WITHIN: Duration = Duration::from_secs(60);
/// The time limit from SIGTERM to exit: 5 s to transfer leaderships, 5 s for calls at the node's listeners, 3 s for
/// calls from other nodes, and time to close.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

/// How a node's process exited, and what it wrote to stderr.
#[derive(Debug)]
pub struct Exit {
    pub status: ExitStatus,
    pub stderr: String,
}

impl Exit {
    pub fn code(&self) -> Option<i32> {
        self.status.code()
    }
}

/// A node under test. Dropping it kills the process and deletes its directory.
#[derive(Debug)]
pub struct Node {
    pub setup: Setup,
    child: Option<Child>,
    /// The number of times that the node has been started. Each run writes its output to its own file.
    runs: usize,
}

impl Node {
    pub(crate) fn of(setup: Setup) -> Node {
        Node { setup, child: None, runs: 0 }
    }

    /// Starts a new process for the node, without waiting until it is ready.
    pub fn spawn(&mut self) -> Result<()> {
        ensure!(self.child.is_none(), "the node is already running");
        self.runs += 1;
        let file = |path: PathBuf| OpenOptions::new().create(true).append(true).open(path);
        let mut command = self.setup.command()?;
        command.stdin(Stdio::null()).stdout(file(self.stdout_file())?).stderr(file(self.stderr_file())?);
        self.child = Some(command.spawn().with_context(|| format!("cannot start {command:?}"))?);
        Ok(())
    }

    /// Waits for `GET /readyz` to answer 200. If the node exits first, the error includes its log output.
    pub async fn ready(&mut self) -> Result<()> {
        let http = Http::new(self.http(), None);
        let deadline = tokio::time::Instant::now() + READY_WITHIN;
        loop {
            let left = deadline.saturating_duration_since(tokio::time::Instant::now());
            if http.get("/readyz").await.is_ok_and(|reply| reply.code == 200) {
                return Ok(());
            }
            if let Some(status) = self.running().try_wait()? {
                self.child = None;
                bail!("the node exited ({status}) before it was ready; its log:\n{}", self.stderr());
            }
            if left.is_zero() {
                bail!("the node was not ready within {READY_WITHIN:?}; its log:\n{}", self.stderr());
            }
            wait::pass(Duration::from_millis(10)).await;
        }
    }

    /// Waits until the node lacks nothing to be ready but an upgrade from `format`, in which no service runs.
    pub async fn awaits_upgrade_from(&self, format: u32) -> Result<()> {
        let is_waiting = || async {
            let Ok(reply) = self.caller().get("/readyz").await else { return Ok(None) };
            Ok((reply.text().contains("the upgrade waits for") && self.status().await?["format"] == format)
                .then_some(()))
        };
        let waited = wait::until("the node to wait for an upgrade", READY_WITHIN, is_waiting).await;
        waited.with_context(|| format!("the node's log:\n{}", self.stderr()))
    }

    /// Starts the node again on the same data directory, and waits until it is ready.
    pub async fn restart(&mut self) -> Result<()> {
        self.spawn()?;
        self.ready().await
    }

    /// Returns the pid in the node's `pid` file if that process is alive. Under `commons dev` it is the child process.
    pub fn child_pid(&self) -> Option<u32> {
        let pid = std::fs::read_to_string(self.path("pid")).ok()?.trim().parse().ok()?;
        is_alive(pid).then_some(pid)
    }

    fn running(&mut self) -> &mut Child {
        self.child.as_mut().expect("the caller must have started the node")
    }

    pub fn is_running(&mut self) -> bool {
        self.child.as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    pub fn pid(&self) -> u32 {
        self.child.as_ref().expect("the caller must have started the node").id()
    }

    /// Returns a memory figure from `/proc/PID/status`, in bytes. `field` is the name of the field.
    pub fn memory(&self, field: &str) -> Result<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid()))?;
        let found = status.lines().find_map(|line| line.strip_prefix(field)).context("no such field in /proc")?;
        let kib: u64 = found.trim_matches([':', ' ', '\t']).trim_end_matches(" kB").trim().parse()?;
        Ok(kib << 10)
    }

    /// Sends `kill -9` and waits until the process is gone.
    pub fn kill(&mut self) -> Result<()> {
        if let Some(mut child) = self.child.take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Sends SIGTERM, waits for the process to exit, and returns how it exited.
    pub async fn stop(&mut self) -> Result<Exit> {
        self.signal("TERM")?;
        self.ended(EXIT_TIMEOUT).await
    }

    pub fn signal(&mut self, name: &str) -> Result<()> {
        signal(self.pid(), name)
    }

    /// Waits until the process ends by itself.
    pub async fn ended(&mut self, within: Duration) -> Result<Exit> {
        let child = self.running();
        let status = wait::until("the node to exit", within, || {
            let status = child.try_wait();
            async { Ok(status?) }
        });
        let status = status.await.with_context(|| format!("the node's log:\n{}", self.stderr()))?;
        self.child = None;
        Ok(Exit { status, stderr: self.stderr() })
    }

    /// Returns what the latest run of the node has written to stderr.
    pub fn stderr(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.stderr_file()).unwrap_or_default()).into_owned()
    }

    /// Fails if any run of the node has logged a panic. A panic is a bug even if it was caught.
    pub fn check_no_panic(&self) -> Result<()> {
        for run in 1..=self.runs {
            let stderr = std::fs::read(self.stderr_file_of_run(run)).unwrap_or_default();
            let stderr = String::from_utf8_lossy(&stderr);
            if let Some(at) = stderr.find("panicked") {
                let from = stderr[..at].rfind('\n').map_or(0, |end| end + 1);
                bail!("the node panicked in run {run}: {}", stderr[from..].chars().take(600).collect::<String>());
            }
        }
        Ok(())
    }

    /// Returns what the latest run of the node has written to stdout.
    pub fn stdout(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.stdout_file()).unwrap_or_default()).into_owned()
    }

    fn stdout_file(&self) -> PathBuf {
        self.setup.temp_dir.path().join(format!("out-{}", self.runs))
    }

    fn stderr_file(&self) -> PathBuf {
        self.stderr_file_of_run(self.runs)
    }

    fn stderr_file_of_run(&self, run: usize) -> PathBuf {
        self.setup.temp_dir.path().join(format!("said-{run}"))
    }

    pub fn http(&self) -> SocketAddr {
        self.setup.http()
    }

    pub fn listen(&self) -> SocketAddr {
        self.setup.listen()
    }

    /// Returns the node's data directory. Under `commons dev` it is a subdirectory of the parent process's directory.
    pub fn data(&self) -> PathBuf {
        match self.setup.verb {
            Verb::Start => self.setup.data.clone(),
            Verb::Dev => self.setup.data.join("node-1"),
        }
    }

    /// Returns the token, if the node requires one.
    pub fn token(&self) -> Option<String> {
        match self.setup.verb {
            Verb::Start => Some(std::fs::read_to_string(self.data().join(TOKEN)).ok()?.trim().to_string()),
            Verb::Dev => None,
        }
    }

    /// Returns an HTTP client of this node, with its token.
    pub fn caller(&self) -> Http {
        Http::new(self.http(), self.token())
    }

    /// Returns a Rust client that is connected to this node.
    pub async fn client(&self) -> Result<Client> {
        let mut builder = Client::builder().node(self.listen().to_string()).deadline(Duration::from_secs(30));
        if let Some(token) = self.token() {
            builder = builder.token(token);
        }
        Ok(builder.connect().await?)
    }

    pub async fn status(&self) -> Result<Value> {
        let reply = self.caller().get("/status").await?;
        ensure!(reply.code == 200, "/status answered {}", reply.code);
        reply.json()
    }

    /// Returns the value of a metric without labels. `name` lacks the prefix `commons_`.
    pub async fn metric(&self, name: &str) -> Result<f64> {
        let metrics = self.caller().get("/metrics").await?.text();
        let value = metrics.lines().find_map(|line| line.strip_prefix(&format!("commons_{name} ")));
        Ok(value.with_context(|| format!("there is no metric {name}"))?.parse()?)
    }

    /// Returns the path of a file or directory in the node's data directory.
    pub fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.data().join(name)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The child of `commons dev` exits by itself when its parent is killed. The directory must not be deleted
        // before then.
        let child = (self.setup.verb == Verb::Dev).then(|| self.child_pid()).flatten();
        let _ = self.kill();
        if let Some(pid) = child {
            let _ = signal(pid, "KILL");
            while is_alive(pid) {
                std::thread::yield_now();
            }
        }
        if std::thread::panicking() {
            let stderr = self.stderr();
            let tail = stderr.char_indices().rev().nth(4_000).map_or(0, |(at, _)| at);
            eprintln!("--- the end of the node's log:\n{}---", &stderr[tail..]);
        }
    }
}

/// Sends a signal to a process by its id.
pub fn signal(pid: u32, name: &str) -> Result<()> {
    // The standard library cannot send arbitrary signals, and the workspace avoids unsafe code.
    let sent = Command::new("kill").args(["-s", name, &pid.to_string()]).stderr(Stdio::null()).status()?;
    ensure!(sent.success(), "there is no process {pid} to send SIG{name} to");
    Ok(())
}

/// Returns whether the process exists and is not a zombie.
pub fn is_alive(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with(['Z', 'X']))
}
