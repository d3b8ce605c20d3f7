//! `cargo xtask docs [DIR]`: generates the API reference as a static site, with one page per service.
//!
//! The source is `services/openapi.json`, so nothing is compiled. The pages have relative links and no scripts, so they
//! work from a disk and under any path of any server.

mod fields;
mod pages;
#[cfg(test)]
mod tests;

use crate::paths;
use anyhow::{Context, Result, bail};
use std::fs;
use std::path::PathBuf;

pub fn run(args: &[String]) -> Result<()> {
    let dir = match args {
        [] => paths::root().join("target/docs"),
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
    fs::read_to_string(paths::root().join("services/openapi.json")).context("cannot read services/openapi.json")
}

/// Generates the site, and returns the name and content of each file.
fn site(openapi: &str) -> Result<Vec<(String, String)>> {
    let mut files = pages::all(&serde_json::from_str(openapi).context("services/openapi.json")?);
    files.push(("style.css".into(), include_str!("style.css").into()));
    files.push(("openapi.json".into(), openapi.into()));
    Ok(files)
}
