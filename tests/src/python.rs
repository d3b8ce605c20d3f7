//! Builds the Python client's wheel, installs it into a fresh virtual environment, and runs programs there.

use crate::place::TempDir;
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A virtual environment that contains nothing but the client.
#[derive(Debug)]
pub struct Environment {
    dir: TempDir,
    root: PathBuf,
}

impl Environment {
    /// Builds the wheel from the checked-in OpenAPI documents, as `cargo xtask clients` does, and installs it.
    pub fn new() -> Result<Environment> {
        let root = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").context("run with cargo")?).join("..");
        let dir = TempDir::new()?;
        let python3 = || {
            let mut command = Command::new("python3");
            command.current_dir(&root).env_remove("PYTHONPATH").env("PIP_DISABLE_PIP_VERSION_CHECK", "1");
            command
        };
        let documents = ["services/openapi.json", "client/account.openapi.json"];
        let wheel = output(python3().arg("client/python/generate.py").arg(dir.path()).args(documents))?;
        // Debian's Python needs an extra package to put pip into a virtual environment, so the system's pip installs
        // the wheel.
        output(python3().args(["-m", "venv", "--without-pip"]).arg(dir.path().join("venv")))?;
        let install = ["install", "--quiet", "--no-index", wheel.trim()];
        output(python3().args(["-m", "pip", "--python"]).arg(dir.path().join("venv/bin/python")).args(install))?;
        Ok(Environment { dir, root })
    }

    /// Returns the command that runs a program of `tests/clients/python`, with warnings as errors.
    pub fn program(&self, name: &str) -> Command {
        let mut command = Command::new(self.dir.path().join("venv/bin/python"));
        command.args(["-I", "-W", "error"]).arg(self.root.join("tests/clients/python").join(name)).stdin(Stdio::null());
        command
    }
}

/// Runs a command to its end, and returns what it printed. An error contains all of its output.
pub fn output(command: &mut Command) -> Result<String> {
    let program = command.get_program().to_owned();
    let output = command.output().with_context(|| format!("cannot run {}", program.display()))?;
    let [printed, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    ensure!(output.status.success(), "{} ended with {}:\n{printed}{errors}", program.display(), output.status);
    Ok(printed)
}
