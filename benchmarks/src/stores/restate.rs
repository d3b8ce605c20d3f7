//! Restate's server, with a counter that is a virtual object in a Node.js process. Its log is synced before it replies,
//! and every call has an idempotency key.
//!
//! The server asks GitHub for its latest release at every start, and has no option to disable that. Both processes
//! therefore run in a network namespace that has only loopback, and the callers use the server's Unix socket.

use super::Http;
use crate::load::Writer;
use crate::processes::{Process, ScratchDir, until};
use anyhow::{Context, Result};
use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::time::Duration;
use tokio::net::UnixStream;
use tokio::time::timeout;

const CONFIG: &str = r#"
disable-telemetry = true
base-dir = "data"
node-name = "bench"
advertised-host = "127.0.0.1"
bind-ip = "127.0.0.1"
log-filter = "warn"

[log-server]
rocksdb-disable-wal-fsync = false
"#;
/// `$1` is the server, and `$2` is the directory of its npm packages.
const START: &str = r#"ip link set lo up || exit
RESTATE_MODULES=$2 setpriv --pdeathsig KILL node counter.cjs 9080 &
exec setpriv --pdeathsig KILL "$1" --config-file config.toml"#;
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

pub struct Restate {
    process: Process,
    /// The server's directory. The server's socket is opened through this file descriptor, because the path of a Unix
    /// socket must be short.
    folder: File,
}

pub struct Caller(Http<UnixStream>);

impl Restate {
    pub async fn start(scratch: &ScratchDir) -> Result<Restate> {
        let (folder, server) = (scratch.folder("restate")?, server()?);
        std::fs::write(folder.join("config.toml"), CONFIG)?;
        std::fs::write(folder.join("counter.cjs"), include_str!("../../restate/counter.cjs"))?;
        let modules = server
            .ancestors()
            .find(|dir| dir.ends_with("node_modules"))
            .context("Restate was not installed with npm")?;
        let (server, modules) = (server.to_string_lossy(), modules.to_string_lossy());
        let words = ["--net", "--map-root-user", "sh", "-c", START, "sh", &server, &modules];
        let restate = Restate { process: Process::start(&folder, "unshare", words)?, folder: File::open(&folder)? };
        let ready = until(async || {
            let mut admin = restate.connect("admin").await?;
            admin.post(format_args!("/deployments"), format_args!(r#"{{"uri":"http://127.0.0.1:9080"}}"#)).await?;
            timeout(ANSWER_WITHIN, restate.caller().await?.count("first", 0)).await?
        });
        ready.await.with_context(|| format!("Restate's output was:\n{}", restate.process.output()))?;
        Ok(restate)
    }

    async fn connect(&self, socket: &str) -> Result<Http<UnixStream>> {
        Http::connect_unix(format!("/proc/self/fd/{}/data/bench/{socket}.sock", self.folder.as_raw_fd()).as_ref()).await
    }

    pub async fn caller(&self) -> Result<Caller> {
        self.connect("ingress").await.map(Caller)
    }

    pub fn pids(&self) -> Vec<u32> {
        self.process.family()
    }
}

impl Writer for Caller {
    async fn count(&mut self, counter: &str, amount: i64) -> Result<i64> {
        let (path, body) = (format!("/Counter/{counter}/add"), amount.to_string());
        Ok(serde_json::from_slice(self.0.post_once(&path, rand::random(), &body).await?)?)
    }
}

/// Finds the server on the `PATH`.
pub fn server() -> Result<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|dir| dir.join("restate-server")).find(|file| file.is_file());
    found.context("restate-server is not on the PATH: `cargo xtask bench` installs it")
}
