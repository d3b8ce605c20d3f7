//! `cargo xtask tidy`: checks the project rules that the compiler does not.
//!
//! A rule is a function from the workspace's files to findings. To make an exception, give its reason on the same line or
//! the one above: `// tidy: sleep because the kernel does not signal when the port is free`.

mod build;
mod citations;
mod cycles;
mod endpoint_names;
mod error_text;
mod exceptions;
mod gates;
mod guides;
mod layers;
pub mod links;
mod manifest;
mod paths;
mod scan;
mod service_names;
mod text;
mod workspace;

use anyhow::{Result, bail};
use std::fmt;
use workspace::Workspace;

pub struct Finding {
    path: String,
    line: usize,
    message: String,
}

impl Finding {
    fn new(path: &str, line: usize, message: impl Into<String>) -> Finding {
        Finding { path: path.into(), line, message: message.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}:{}: {}", self.path, self.line, self.message)
    }
}

const RULES: &[fn(&Workspace) -> Vec<Finding>] = &[
    layers::direction,
    layers::owners,
    service_names::in_runtime,
    cycles::between_modules,
    manifest::reasons,
    manifest::one_table,
    manifest::lints,
    build::service_tests_run,
    text::unfinished,
    text::sleeps,
    text::hash_order,
    text::outside_world,
    text::biased_select,
    text::named_only_at_home,
    text::length,
    error_text::not_read,
    error_text::one_reader_per_crate,
    gates::one_per_feature,
    gates::none_for_migrated_formats,
    endpoint_names::not_numbered,
    links::resolve,
    guides::written_for_readers,
    citations::resolve,
    exceptions::documented,
];

pub fn run(_: &[String]) -> Result<()> {
    let workspace = Workspace::read(crate::paths::root())?;
    let mut findings: Vec<Finding> = RULES.iter().flat_map(|rule| rule(&workspace)).collect();
    findings.extend(build::counts()?);
    findings.sort_by(|a, b| (&a.path, a.line).cmp(&(&b.path, b.line)));
    for finding in &findings {
        eprintln!("{finding}");
    }
    if !findings.is_empty() {
        bail!("tidy: {} findings in {} files; each line above says what to do", findings.len(), workspace.files.len());
    }
    eprintln!("tidy: {} files follow {} rules", workspace.files.len(), RULES.len());
    Ok(())
}

/// The findings of one rule on a single file, as line numbers.
#[cfg(test)]
fn found(rule: fn(&Workspace) -> Vec<Finding>, path: &str, text: &str) -> Vec<usize> {
    let workspace = Workspace::of(&[(path, text)]);
    rule(&workspace).iter().map(|finding| finding.line).collect()
}

#[cfg(test)]
fn clean(rule: fn(&Workspace) -> Vec<Finding>, path: &str, text: &str) {
    assert!(found(rule, path, text).is_empty(), "unexpected finding in {path}");
}
