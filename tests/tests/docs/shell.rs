//! Simulates the reader's terminal. Each page gets one bash, with an empty home directory and its own loopback address.
//!
//! `commons dev` needs consecutive ports, but the harness reserves only single ports. So the shell derives a private
//! address in 127.0.0.0/8 from one reserved port, and on that address uses consecutive ports starting at the reserved
//! one.

use crate::page::{self, Example};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tests::place::TempDir;
use tests::port::Port;
use tests::{binary, is_alive, signal, wait};

/// The longest that one command may take on a slow, busy machine.
pub const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);
/// Where `cargo xtask dev` keeps its nodes, relative to the home directory.
const DEV_DATA: &str = ".cache/commons/dev";

/// A running bash. Dropping it kills everything that its commands started.
pub struct Shell {
    bash: Child,
    home: TempDir,
    ip: Ipv4Addr,
    port: Port,
    commands_run: usize,
}

impl Shell {
    /// Starts bash and a development cluster of `nodes` nodes, and waits until all of them are ready.
    pub async fn start(commons: &Path, nodes: u16) -> Result<Shell> {
        let home = TempDir::new()?;
        let bin = home.path().join(".bin");
        fs::create_dir(&bin)?;
        std::os::unix::fs::symlink(fs::canonicalize(commons)?, bin.join("commons"))?;
        let port = Port::take()?;
        let [high, low] = port.number.to_be_bytes();
        let ip = Ipv4Addr::new(127, high, low, 1);
        // Configure curl to hide its progress meter, as it does on a terminal, and to handle the `localhost` in links
        // that a node generates.
        fs::write(home.path().join(".curlrc"), format!("no-progress-meter\nconnect-to localhost::{ip}:\n"))?;
        // With setpriv the kernel signals bash when the test is killed, and the trap below ends the nodes.
        let argv: &[&str] =
            if binary::on_path("setpriv") { &["setpriv", "--pdeathsig", "TERM", "bash"] } else { &["bash"] };
        let mut bash = Command::new(argv[0]);
        bash.args(&argv[1..]).current_dir(home.path()).process_group(0).stdin(Stdio::piped());
        bash.env_clear().env("HOME", home.path()).env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH")?));
        bash.env("COMMONS_TEST_LOOPBACK_ONLY", "1");
        bash.env("COMMONS_WASM_CACHE", tests::binary::wasm_cache()?);
        let mut shell = Shell { bash: bash.spawn().context("cannot start bash")?, home, ip, port, commands_run: 0 };
        shell.send("trap 'kill -KILL 0' EXIT; export COMMONS_NODE=127.0.0.1:7070")?;
        if nodes > 0 {
            shell.start_cluster(nodes).await?;
        }
        Ok(shell)
    }

    async fn start_cluster(&mut self, nodes: u16) -> Result<()> {
        let addresses = "--http 127.0.0.1:8080 --listen 127.0.0.1:7070";
        let mut command = format!("commons dev --nodes {nodes} --data {DEV_DATA} {addresses} >.dev.log 2>&1 & disown");
        for port in 8080..8080 + nodes {
            command += &format!("\nuntil curl -f localhost:{port}/readyz &>/dev/null; do sleep 0.1; done");
        }
        let started = self.run_silent(command).await;
        started.with_context(|| self.read(".dev.log"))
    }

    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// Returns the loopback address that stands for `localhost`.
    pub fn ip(&self) -> Ipv4Addr {
        self.ip
    }

    /// Returns the exported variables, among which `PWD` is the current directory.
    pub async fn environment(&mut self) -> Result<BTreeMap<String, String>> {
        self.run_silent("env -0 >~/.environment".into()).await?;
        let text = fs::read_to_string(self.home().join(".environment"))?;
        let variables = text.split('\0').filter_map(|variable| variable.split_once('='));
        Ok(variables.map(|(name, value)| (name.into(), value.into())).collect())
    }

    /// Returns a command whose process ends together with the shell, even if the test is killed.
    pub fn companion(&self, program: &str) -> Result<Command> {
        let mut command = Command::new(program);
        command.env_clear().env("PATH", std::env::var("PATH")?).env("HOME", self.home());
        command.process_group(self.bash.id().try_into()?);
        Ok(command)
    }

    /// Runs a command of the test's own, which must succeed and print nothing.
    async fn run_silent(&mut self, command: String) -> Result<()> {
        let difference = self.run(&Example { line: 0, command, output: String::new(), is_endless: false }).await?;
        ensure!(difference.is_none(), "unexpected output: {difference:?}");
        Ok(())
    }

    /// Runs an example. Returns what it printed if that differs from the page, and an error if it timed out.
    pub async fn run(&mut self, example: &Example) -> Result<Option<String>> {
        self.commands_run += 1;
        let (output, status) = (format!(".output-{}", self.commands_run), format!(".status-{}", self.commands_run));
        let ending = if example.is_endless { "& disown".into() } else { format!("; echo $? >~/{status}") };
        self.send(&format!("{{ {}\n}} </dev/null >~/{output} 2>&1 {ending}", example.command))?;
        let is_done = || match example.is_endless {
            true => page::matches(&example.output, &self.read(&output)),
            false => self.read(&status).ends_with('\n'),
        };
        let done = wait::until("the command to end", COMMAND_TIMEOUT, || async { Ok(is_done().then_some(())) });
        done.await.with_context(|| format!("the command printed: {}", self.read(&output)))?;
        if example.is_endless {
            return Ok(None);
        }
        let (output, status) = (self.read(&output), self.read(&status));
        // A page may show a failing command, but a command with no documented output must succeed.
        let failed_silently = example.output.is_empty() && status.trim() != "0";
        let differs = failed_silently || !page::matches(&example.output, &output);
        Ok(differs.then(|| format!("{output}\n(exit code {})", status.trim())))
    }

    /// Sends a command to bash, with the page's addresses replaced by this shell's addresses.
    fn send(&mut self, command: &str) -> Result<()> {
        let command = self.with_real_addresses(&with_built_example(command)?);
        Ok(writeln!(self.bash.stdin.as_mut().context("bash has no stdin pipe")?, "{command}")?)
    }

    /// Replaces the page's addresses by this shell's addresses.
    pub fn with_real_addresses(&self, text: &str) -> String {
        let mut text = text.to_string();
        for (shown, real) in self.addresses() {
            for host in ["localhost", "127.0.0.1"] {
                text = text.replace(&format!("{host}:{shown}"), &real);
            }
        }
        text
    }

    /// Reads a file in the home directory, with this shell's addresses replaced by the page's.
    pub fn read(&self, name: &str) -> String {
        let text = String::from_utf8_lossy(&fs::read(self.home.path().join(name)).unwrap_or_default()).into_owned();
        self.addresses().fold(text, |text, (shown, real)| text.replace(&real, &format!("127.0.0.1:{shown}")))
    }

    /// The ports that the manual's pages may use (HTTP, RPC, and the reader's application), each with the address that
    /// replaces it in this shell.
    fn addresses(&self) -> impl Iterator<Item = (u16, String)> + use<> {
        let (ip, shown) = (self.ip, (8080..8090).chain(7070..7080).chain([3000]));
        shown.zip(self.port.number..).map(move |(shown, real)| (shown, format!("{ip}:{real}")))
    }
}

/// Replaces `cargo run -q --example NAME --` with the program that is already built, so that no page compiles anything.
fn with_built_example(command: &str) -> Result<String> {
    let Some((before, rest)) = command.split_once("cargo run -q --example ") else { return Ok(command.to_string()) };
    let (name, arguments) = rest.split_once(" -- ").context("the example's name must be followed by --")?;
    Ok(format!("{before}'{}' {arguments}", binary::example(name)?.display()))
}

impl Drop for Shell {
    fn drop(&mut self) {
        let group = format!("-{}", self.bash.id());
        let _ = Command::new("kill").args(["-s", "KILL", "--", &group]).status();
        let _ = self.bash.wait();
        // The nodes of `commons dev` have process groups of their own, and must end before their files are deleted.
        for node in fs::read_dir(self.home.path().join(DEV_DATA)).into_iter().flatten().flatten() {
            let pid = fs::read_to_string(node.path().join("pid")).ok().and_then(|pid| pid.trim().parse().ok());
            if let Some(pid) = pid.filter(|pid| signal(*pid, "KILL").is_ok()) {
                while is_alive(pid) {
                    std::thread::yield_now();
                }
            }
        }
    }
}
