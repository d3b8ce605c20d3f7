//! Runs the JavaScript blocks of one page in one Node.js process, so that a user who signs in stays signed in.

use crate::page::{self, Script};
use crate::shell::{COMMAND_TIMEOUT, Shell};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Child, Stdio};
use tests::wait;

/// The file in the home directory that receives everything that the blocks print.
const OUTPUT: &str = ".script-output";

/// A running `runner.mjs`. Dropping it ends the process.
pub struct Scripts {
    runner: Child,
    /// How much of the output belongs to earlier blocks.
    bytes_seen: usize,
}

impl Scripts {
    pub fn start(shell: &Shell) -> Result<Scripts> {
        let output = File::create(shell.home().join(OUTPUT))?;
        let mut node = shell.companion("node")?;
        node.arg("--no-warnings").arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/docs/scripts/runner.mjs"));
        node.arg(shell.ip().to_string()).stdin(Stdio::piped()).stdout(output.try_clone()?).stderr(output);
        Ok(Scripts { runner: node.spawn().context("cannot start node")?, bytes_seen: 0 })
    }

    /// Runs a block of the page `name`, which has saved or changed `edits` files so far. Returns what the block printed
    /// if that differs from the page, and an error if it threw or timed out.
    pub async fn run(
        &mut self,
        shell: &mut Shell,
        name: &str,
        script: &Script,
        edits: usize,
    ) -> Result<Option<String>> {
        let source = shell.home().join(format!(".script-{}", script.line));
        let status = source.with_extension("status");
        // The padding and the name make stack traces point into the page.
        let padding = "\n".repeat(script.line);
        fs::write(&source, format!("{padding}{}//# sourceURL={name}\n", shell.with_real_addresses(&script.code)))?;
        let job = json!({"source": source, "status": status, "edits": edits, "env": shell.environment().await?});
        let sent = writeln!(self.runner.stdin.as_mut().context("node has no stdin pipe")?, "{job}");
        let ended = wait::until("the script to end", COMMAND_TIMEOUT, || {
            let has_ended = status.exists() || !matches!(self.runner.try_wait(), Ok(None));
            async move { Ok(has_ended.then_some(())) }
        })
        .await;
        let printed = shell.read(OUTPUT).split_off(self.bytes_seen);
        self.bytes_seen += printed.len();
        ended.with_context(|| format!("the script printed: {printed}"))?;
        ensure!(sent.is_ok() && status.exists(), "the script failed:\n{printed}");
        Ok((!page::matches(&script.output, &printed)).then_some(printed))
    }
}

impl Drop for Scripts {
    fn drop(&mut self) {
        let _ = self.runner.kill();
        let _ = self.runner.wait();
    }
}
