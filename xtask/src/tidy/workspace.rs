//! The files of the checkout, as the rules see them.

use super::scan::{self, Line};
use anyhow::{Context, Result};
use std::fs;
use std::path::Path;

pub struct Workspace {
    pub files: Vec<File>,
}

pub struct File {
    /// Relative to the root of the checkout, with `/` as the separator.
    pub path: String,
    pub text: String,
}

/// Directories that hold built or downloaded files.
const SKIPPED: &[&str] = &["target", "node_modules", ".git"];

impl Workspace {
    pub fn read(root: &Path) -> Result<Workspace> {
        let mut files = Vec::new();
        walk(root, "", &mut files)?;
        files.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Workspace { files })
    }

    #[cfg(test)]
    pub fn of(files: &[(&str, &str)]) -> Workspace {
        let files = files.iter().map(|(path, text)| File { path: (*path).into(), text: (*text).into() });
        Workspace { files: files.collect() }
    }

    pub fn rust(&self) -> impl Iterator<Item = &File> {
        self.files.iter().filter(|file| file.path.ends_with(".rs"))
    }

    pub fn markdown(&self) -> impl Iterator<Item = &File> {
        self.files.iter().filter(|file| file.path.ends_with(".md"))
    }

    /// The manifests of our packages. `examples/poll` is left out because it shows a third party's crate.
    pub fn manifests(&self) -> impl Iterator<Item = &File> {
        self.files.iter().filter(|file| file.path.ends_with("/Cargo.toml") && file.path != "examples/poll/Cargo.toml")
    }

    pub fn file(&self, path: &str) -> Option<&File> {
        self.files.iter().find(|file| file.path == path)
    }

    /// Whether a file or directory has this path.
    pub fn has(&self, path: &str) -> bool {
        self.files.iter().any(|file| file.path == path || file.path.starts_with(&format!("{path}/")))
    }
}

impl File {
    /// The top-level directory, such as `wire` or `services`.
    pub fn layer(&self) -> &str {
        self.path.split('/').next().unwrap_or_default()
    }

    /// Whether the file is part of what users run, as opposed to a test, a simulation or a developer's tool.
    pub fn is_product(&self) -> bool {
        let is_tool = ["benchmarks", "fuzz", "simulations", "xtask"].contains(&self.layer());
        !is_tool && !is_test_file(&self.path) && !self.path.ends_with("/simulation.rs")
    }

    pub fn lines(&self) -> Vec<Line<'_>> {
        scan::lines(&self.text, is_test_file(&self.path))
    }

    /// The number of the line that contains a byte offset.
    pub fn line_at(&self, offset: usize) -> usize {
        1 + self.text[..offset].matches('\n').count()
    }
}

fn is_test_file(path: &str) -> bool {
    path.contains("/tests/") || path.starts_with("tests/") || path.ends_with("/tests.rs") || path.ends_with("_tests.rs")
}

fn walk(dir: &Path, prefix: &str, files: &mut Vec<File>) -> Result<()> {
    for entry in fs::read_dir(dir).with_context(|| format!("cannot list {}", dir.display()))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{prefix}{name}");
        let kind = entry.file_type()?;
        if kind.is_dir() && !SKIPPED.contains(&name.as_str()) {
            walk(&entry.path(), &format!("{path}/"), files)?;
        } else if kind.is_file() {
            // No rule applies to a binary file, but links may point at it.
            let text = fs::read_to_string(entry.path()).unwrap_or_default();
            files.push(File { path, text });
        }
    }
    Ok(())
}
