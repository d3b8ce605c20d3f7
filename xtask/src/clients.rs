//! `cargo xtask clients`: generates the TypeScript client as an npm package from `services/openapi.json`.

use crate::{apt, paths, process};
use anyhow::{Result, bail};
use std::process::Command;

/// Prints the package's directory as the last line.
pub fn run(args: &[String]) -> Result<()> {
    let folder = match args {
        [] => paths::target().join("clients/typescript"),
        [flag, folder] if flag == "--out" => std::path::absolute(folder)?,
        _ => bail!("cargo xtask clients [--out DIR]"),
    };
    apt::install(&[apt::NODE])?;
    let mut command = Command::new("node");
    command.current_dir(paths::root()).args(["client/typescript/generate.js", "services/openapi.json"]);
    process::run(command.arg(&folder))?;
    eprintln!("the TypeScript client is written; `npm install --install-links FOLDER` adds it to a project");
    println!("{}", folder.display());
    Ok(())
}
