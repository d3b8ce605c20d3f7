//! `cargo xtask clients`: generates the TypeScript client as an npm package and the Python client as a wheel, from the
//! same OpenAPI documents.

use crate::{apt, paths, process};
use anyhow::{Result, bail};
use std::path::{Path, PathBuf};
use std::process::Command;

const SERVICES: &str = "services/openapi.json";
const ACCOUNT: &str = "client/account.openapi.json";

/// Prints the wheel's path, and then the npm package's directory as the last line.
pub fn run(args: &[String]) -> Result<()> {
    let mut typescript = paths::target().join("clients/typescript");
    let mut python = paths::target().join("clients/python");
    for option in args.chunks(2) {
        match option {
            [flag, folder] if flag == "--out" => typescript = std::path::absolute(folder)?,
            [flag, folder] if flag == "--wheel-out" => python = std::path::absolute(folder)?,
            _ => bail!("cargo xtask clients [--out DIR] [--wheel-out DIR]"),
        }
    }
    apt::install(&[apt::NODE, apt::PIP])?;
    npm_package(&typescript)?;
    let wheel = wheel(&python)?;
    eprintln!("the clients are written; add one with `pip install WHEEL` or `npm install --install-links FOLDER`");
    println!("{}\n{}", wheel.display(), typescript.display());
    Ok(())
}

/// Writes the JavaScript client's package to `folder`.
pub fn npm_package(folder: &Path) -> Result<()> {
    let mut node = Command::new("node");
    node.current_dir(paths::root()).args(["client/typescript/generate.js", SERVICES]);
    process::run(node.arg(folder).arg(ACCOUNT))
}

/// Builds the Python client's wheel in `folder`, and returns its path.
pub fn wheel(folder: &Path) -> Result<PathBuf> {
    let mut python3 = Command::new("python3");
    python3.current_dir(paths::root()).arg("client/python/generate.py");
    Ok(process::output(python3.arg(folder).args([SERVICES, ACCOUNT]))?.trim().into())
}
