//! `cargo xtask clients`: the TypeScript client as an npm package, from `services/openapi.json`.

use crate::{cargo, house, needs};
use anyhow::{Result, bail};
use std::process::Command;

/// The package's folder is the last line.
pub fn run(args: &[String]) -> Result<()> {
    let folder = match args {
        [] => house::target().join("clients/typescript"),
        [flag, folder] if flag == "--out" => std::path::absolute(folder)?,
        _ => bail!("cargo xtask clients [--out DIR]"),
    };
    needs::install(&[needs::NODE])?;
    let mut command = Command::new("node");
    command.current_dir(house::root()).args(["client/typescript/generate.js", "services/openapi.json"]);
    cargo::run(command.arg(&folder))?;
    eprintln!("the TypeScript client is written; `npm install --install-links FOLDER` adds it to a project");
    println!("{}", folder.display());
    Ok(())
}
