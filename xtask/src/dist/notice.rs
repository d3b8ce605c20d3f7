//! Builds the NOTICE file that ships with the binary, covering its embedded data and the crates that it links.

use crate::{cargo, paths, process};
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::Path;

/// The search depth for licence files. It reaches the C libraries that crates bundle, and our services' data.
const DEPTH: usize = 3;

/// Returns the text: our own notice, then every crate with its licence, then each distinct licence text once.
pub fn text() -> Result<String> {
    let tree = ["tree", "--quiet", "-p", "node", "--edges", "normal", "--prefix", "none", "--format", "|{p} "];
    let (linked, metadata) = (process::output(&mut cargo::command(&tree))? + " ", cargo::metadata()?);
    let mut notice = fs::read_to_string(paths::root().join("NOTICE"))? + "\nThe program is made of these crates:\n\n";
    let mut texts = BTreeMap::<String, Vec<&str>>::new();
    for package in metadata["packages"].as_array().context("`cargo metadata` lists no packages")? {
        let [name, version, licence, manifest] =
            ["name", "version", "license", "manifest_path"].map(|field| package[field].as_str().unwrap_or_default());
        if linked.contains(&format!("|{name} v{version} ")) {
            writeln!(notice, "    {name} {version}: {licence}")?;
            for text in licences(Path::new(manifest).parent().context("the manifest has no parent folder")?, DEPTH)? {
                texts.entry(text).or_default().push(name);
            }
        }
    }
    for (text, names) in texts {
        write!(notice, "\n======== Of {}:\n\n{text}", names.join(", "))?;
    }
    Ok(notice)
}

fn licences(dir: &Path, depth: usize) -> Result<Vec<String>> {
    let mut texts = vec![];
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let (kind, name) = (entry.file_type()?, entry.file_name().to_string_lossy().to_uppercase());
        if kind.is_dir() && depth > 0 {
            texts.extend(licences(&entry.path(), depth - 1)?);
        } else if kind.is_file() && ["LICEN", "NOTICE"].iter().any(|word| name.contains(word)) {
            texts.push(String::from_utf8_lossy(&fs::read(entry.path())?).into());
        }
    }
    Ok(texts)
}
