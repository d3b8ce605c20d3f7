//! The options with which a test starts a node.

use crate::place::TempDir;
use crate::port::Port;
use crate::{Node, TOKEN, binary};
use anyhow::Result;
use std::ffi::OsString;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::process::Command;

/// Which command runs the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// `commons start`, which requires a token.
    Start,
    /// `commons dev`, which runs a parent process and one child node, and requires no token.
    Dev,
}

/// A node's configuration. It is kept across restarts, so the node keeps its ports and its data directory.
#[derive(Debug)]
pub struct Setup {
    pub(crate) verb: Verb,
    pub(crate) temp_dir: TempDir,
    /// The node's data directory. It is inside `temp_dir` unless [`Setup::data`] set another one.
    pub(crate) data: PathBuf,
    /// The path of the data directory as the node sees it, if that differs because the node has its own mount
    /// namespace.
    seen_as: Option<PathBuf>,
    /// A binary to run instead of the one under test.
    program: Option<PathBuf>,
    http: Port,
    listen: Port,
    ip: IpAddr,
    wrapper: Vec<OsString>,
    args: Vec<OsString>,
    env: Vec<(String, OsString)>,
}

impl Setup {
    pub fn new(verb: Verb) -> Result<Setup> {
        let temp_dir = TempDir::new()?;
        let data = temp_dir.path().join("data");
        Ok(Setup {
            verb,
            temp_dir,
            data,
            seen_as: None,
            program: None,
            http: Port::take()?,
            listen: Port::take()?,
            ip: Ipv4Addr::LOCALHOST.into(),
            wrapper: vec![],
            args: vec![],
            env: vec![],
        }
        .env("COMMONS_WASM_CACHE", crate::binary::wasm_cache()?))
    }

    /// Makes the node listen on `[::1]`.
    pub fn v6(self) -> Setup {
        self.on(Ipv6Addr::LOCALHOST.into())
    }

    /// Makes the node listen on this address, which belongs to this machine or to a network namespace.
    pub fn on(self, ip: IpAddr) -> Setup {
        Setup { ip, ..self }
    }

    /// Gives the node this token instead of letting it generate one. All nodes of a cluster get the same token.
    pub fn token(self, token: &str) -> Result<Setup> {
        fs::create_dir_all(&self.data)?;
        fs::write(self.data.join(TOKEN), format!("{token}\n"))?;
        Ok(self)
    }

    pub fn data(self, data: impl Into<PathBuf>) -> Setup {
        Setup { data: data.into(), ..self }
    }

    /// Passes this path to the node as its data directory. The test still uses the path from [`Setup::data`].
    pub fn seen_as(self, path: impl Into<PathBuf>) -> Setup {
        Setup { seen_as: Some(path.into()), ..self }
    }

    pub fn arg(mut self, arg: impl Into<OsString>) -> Setup {
        self.args.push(arg.into());
        self
    }

    /// Sets a flag and its value for the next start, replacing any earlier value of that flag.
    pub fn set(&mut self, flag: &str, value: impl Into<OsString>) {
        if let Some(at) = self.args.iter().position(|arg| arg == flag) {
            self.args.drain(at..(at + 2).min(self.args.len()));
        }
        self.args.extend([flag.into(), value.into()]);
    }

    pub fn env(mut self, name: &str, value: impl Into<OsString>) -> Setup {
        self.env.push((name.into(), value.into()));
        self
    }

    /// Makes the node run another binary instead of the one under test.
    pub fn program(mut self, program: Option<PathBuf>) -> Setup {
        self.set_program(program);
        self
    }

    /// Like [`Setup::program`], for the next start of an existing node.
    pub fn set_program(&mut self, program: Option<PathBuf>) {
        self.program = program;
    }

    /// Like [`Setup::env`], for the next start of an existing node. It replaces any earlier value.
    pub fn set_env(&mut self, name: &str, value: impl Into<OsString>) {
        self.env.retain(|(known, _)| known != name);
        self.env.push((name.into(), value.into()));
    }

    /// Runs the node through a wrapper command. The wrapper must `exec` the node, so that the pid stays the same.
    pub fn under<W: Into<OsString>>(mut self, wrapper: impl IntoIterator<Item = W>) -> Setup {
        self.add_under(wrapper);
        self
    }

    /// Like [`Setup::under`], for the next start of an existing node.
    pub fn add_under<W: Into<OsString>>(&mut self, wrapper: impl IntoIterator<Item = W>) {
        self.wrapper.extend(wrapper.into_iter().map(Into::into));
    }

    /// Undoes [`Setup::under`], [`Setup::env`] and [`Setup::arg`], so that the next start has no injected faults.
    pub fn clear_overrides(&mut self) {
        self.wrapper.clear();
        self.env.clear();
        self.args.clear();
    }

    pub fn http(&self) -> SocketAddr {
        self.address(&self.http)
    }

    pub fn listen(&self) -> SocketAddr {
        self.address(&self.listen)
    }

    pub fn folder(&self) -> &std::path::Path {
        self.temp_dir.path()
    }

    fn address(&self, port: &Port) -> SocketAddr {
        (self.ip, port.number).into()
    }

    /// Starts the node and waits until it is ready.
    pub async fn start(self) -> Result<Node> {
        let mut node = self.spawn()?;
        node.ready().await?;
        Ok(node)
    }

    /// Starts the node without waiting until it is ready.
    pub fn spawn(self) -> Result<Node> {
        let mut node = Node::of(self);
        node.spawn()?;
        Ok(node)
    }

    pub(crate) fn command(&self) -> Result<Command> {
        let mut argv: Vec<OsString> = vec![];
        // The kernel kills the node when the thread that started it ends for any reason. Tests start their nodes from
        // the test's own thread, and `chaos` starts them from its main thread.
        if cfg!(target_os = "linux") && binary::on_path("setpriv") {
            argv.extend(["setpriv", "--pdeathsig", "KILL"].map(Into::into));
        }
        argv.extend(self.wrapper.iter().cloned());
        argv.push(self.program.clone().map_or_else(binary::commons, Ok)?.into());
        argv.push(if self.verb == Verb::Start { "start" } else { "dev" }.into());
        argv.extend(["--data".into(), self.seen_as.as_ref().unwrap_or(&self.data).clone().into()]);
        argv.extend(["--http".into(), self.http().to_string().into()]);
        argv.extend(["--listen".into(), self.listen().to_string().into()]);
        argv.extend(self.args.iter().cloned());
        let mut command = Command::new(&argv[0]);
        command.args(&argv[1..]);
        // The developer's own environment variables must not affect a test.
        for name in ["COMMONS_NODE", "COMMONS_TOKEN", "COMMONS_TOKEN_FILE", "RUST_LOG"] {
            command.env_remove(name);
        }
        // Single-node tests count writes, so the node must not write a usage report during a test. A test can override
        // this variable.
        command.env("COMMONS_USAGE_SECS", "3600");
        // Without this, the node would mistake a test that polls /readyz for a load balancer, and delay its shutdown.
        command.env("COMMONS_SHUTDOWN_DELAY", "0");
        // Prevent tests from reaching the public servers that providers use by default.
        command.env("COMMONS_TEST_LOOPBACK_ONLY", "1");
        command.envs(self.env.iter().map(|(name, value)| (name, value)));
        Ok(command)
    }
}
