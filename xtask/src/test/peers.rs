//! `cargo xtask test --peers [NAME…]` runs the tests in `tests/peers`, which need large third-party programs.

use crate::cargo::{self, Profile};
use crate::{apt, paths, process};
use anyhow::{Result, ensure};
use std::process::Command;

const SCHEMA_SUITE: &str = "json-schema-org+JSON-Schema-Test-Suite";

pub fn run(names: &[String]) -> Result<()> {
    let folder = paths::root().join("tests/peers");
    let files = std::fs::read_dir(&folder)?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut known: Vec<String> =
        files.filter_map(|file| Some(file.strip_prefix("test_")?.strip_suffix(".py")?.to_string())).collect();
    known.sort();
    for name in names {
        ensure!(known.contains(name), "there is no test of `{name}` against a peer; there are: {}", known.join(", "));
    }
    apt::install(apt::BUILD)?;
    let node = cargo::build(Profile::Dev, "commons")?;
    if names.is_empty() || names.iter().any(|name| name == "workers") {
        process::run(&mut cargo::with_rocksdb(Profile::Dev, &["build", "--example", "prices"])?)?;
    }
    let modules = if names.is_empty() { &known } else { names }.iter().map(|name| format!("test_{name}"));
    let mut python = Command::new("python3");
    python.args(["-B", "-m", "unittest", "--verbose"]).args(modules);
    let result = process::run(python.current_dir(folder).env("COMMONS_BIN", node));
    if names.is_empty() || names.iter().any(|name| name == "db") { result.and(json_schema_suite()) } else { result }
}

/// Runs the official JSON Schema test suite. Not all of its values are records, so it runs as a test of `db`'s
/// validator and not against a node.
fn json_schema_suite() -> Result<()> {
    let inputs = std::env::var_os("COMMONS_TEST_INPUTS").map(std::path::absolute).transpose()?;
    let Some(inputs) = inputs.filter(|inputs| inputs.join(SCHEMA_SUITE).exists()) else {
        eprintln!("SKIPPED the JSON Schema test suite: it needs {SCHEMA_SUITE} in COMMONS_TEST_INPUTS");
        return Ok(());
    };
    let args = ["test", "--quiet", "--test", "services_data", "json_schema::the_official", "--", "--ignored"];
    process::run(cargo::with_rocksdb(Profile::Dev, &args)?.env("COMMONS_TEST_INPUTS", inputs))
}
