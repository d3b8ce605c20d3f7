//! Runs the `commons` command as a user or a script would.

use crate::{Node, binary};
use anyhow::{Context, Result};
use serde_json::Value;
use std::ffi::OsString;
use std::io::Write;
use std::process::{Command, Output, Stdio};

/// What a command printed, and its exit code.
#[derive(Debug)]
pub struct CommandOutput {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl CommandOutput {
    pub fn json(&self) -> Result<Value> {
        serde_json::from_str(&self.out).with_context(|| format!("no JSON on stdout: {self:?}"))
    }
}

impl From<Output> for CommandOutput {
    fn from(output: Output) -> CommandOutput {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        CommandOutput { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
    }
}

/// Runs `commons` with these arguments, and without the inherited environment variables that would affect it.
pub fn commons<'a>(args: impl IntoIterator<Item = &'a str>) -> Result<CommandOutput> {
    Ok(command()?.args(args).stdin(Stdio::null()).output()?.into())
}

/// Like [`commons`], with these additional environment variables.
pub fn commons_in<'a>(env: Vec<(&str, OsString)>, args: impl IntoIterator<Item = &'a str>) -> Result<CommandOutput> {
    Ok(command()?.envs(env).args(args).stdin(Stdio::null()).output()?.into())
}

/// Like [`commons`], in another folder.
pub fn commons_at<'a>(folder: &std::path::Path, args: impl IntoIterator<Item = &'a str>) -> Result<CommandOutput> {
    Ok(command()?.current_dir(folder).args(args).stdin(Stdio::null()).output()?.into())
}

/// Like [`commons`], with the given input on stdin.
pub fn commons_reading<'a>(args: impl IntoIterator<Item = &'a str>, input: impl AsRef<[u8]>) -> Result<CommandOutput> {
    let mut command = command()?;
    let mut child = command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    // A command that needs no input may have exited already.
    let _ = child.stdin.take().context("the command has no stdin pipe")?.write_all(input.as_ref());
    Ok(child.wait_with_output()?.into())
}

/// Runs `commons call …` against this node.
pub fn call<'a>(node: &Node, args: impl IntoIterator<Item = &'a str>) -> Result<CommandOutput> {
    let mut command = command()?;
    command.arg("--node").arg(node.listen().to_string());
    if let Some(token) = node.token() {
        command.arg("--token").arg(token);
    }
    Ok(command.arg("call").args(args).stdin(Stdio::null()).output()?.into())
}

/// Returns a `commons` command that is killed when the test ends, or after three minutes. A command that hangs exits
/// with code 124.
fn command() -> Result<Command> {
    let kill_with_parent = ["setpriv", "--pdeathsig", "KILL"];
    let argv = [&kill_with_parent[..], &["timeout", "--foreground", "180"], &kill_with_parent].concat();
    let mut command = match binary::on_path("setpriv") {
        true => {
            let mut command = Command::new(argv[0]);
            command.args(&argv[1..]).arg(binary::commons()?);
            command
        }
        false => Command::new(binary::commons()?),
    };
    for name in ["COMMONS_NODE", "COMMONS_TOKEN", "COMMONS_TOKEN_FILE", "COMMONS_CA", "RUST_LOG"] {
        command.env_remove(name);
    }
    // Ignore the CLI contexts of the user who runs the tests, because they point to real clusters.
    command.env("COMMONS_CONFIG", "/dev/null");
    command.env("COMMONS_TEST_LOOPBACK_ONLY", "1");
    // With an empty cache, `commons test` and `commons push` would spend most of their minute compiling the script engine.
    command.env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
    Ok(command)
}
