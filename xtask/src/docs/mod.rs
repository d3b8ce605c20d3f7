//! `cargo xtask docs [DIR]`: the catalogue's docs as a static site, a page a service.
//!
//! Made from `services/openapi.json`, so nothing is compiled. Links are relative and there is no script: the folder works from a
//! disk and under any path of any server.

mod fields;
mod pages;
#[cfg(test)]
mod tests;

use crate::house;
use anyhow::{Context, Result, bail};
use std::fs;
use std::path::PathBuf;

pub fn run(args: &[String]) -> Result<()> {
    let dir = match args {
        [] => house::root().join("target/docs"),
        [dir] if !dir.starts_with('-') => PathBuf::from(dir),
        _ => bail!("cargo xtask docs [DIR]"),
    };
    fs::create_dir_all(&dir).with_context(|| format!("cannot make {}", dir.display()))?;
    for (name, text) in site(&openapi()?)? {
        fs::write(dir.join(&name), text).with_context(|| format!("cannot write {name} in {}", dir.display()))?;
    }
    println!("{}", dir.join("index.html").display());
    Ok(())
}

fn openapi() -> Result<String> {
    fs::read_to_string(house::root().join("services/openapi.json")).context("cannot read services/openapi.json")
}

/// Each file's name and text.
fn site(openapi: &str) -> Result<Vec<(String, String)>> {
    let mut files = pages::all(&serde_json::from_str(openapi).context("services/openapi.json")?);
    files.push(("style.css".into(), include_str!("style.css").into()));
    files.push(("openapi.json".into(), openapi.into()));
    Ok(files)
}
