//! Tests and type-checks the packages in `packages`. It also type-checks the example that is built from them.

use anyhow::Result;
use std::path::Path;
use std::time::Duration;
use tests::applications::{check_packages_pass, path, projects_in, sauna};
use tests::binary;
use tests::npm::Program;
use tests::place::{self, TempDir};

#[test]
fn the_packages_pass_their_tests() -> Result<()> {
    check_packages_pass(1)
}

#[test]
fn the_packages_and_their_example_fit_their_generated_types() -> Result<()> {
    let mut copies = vec![sauna()?];
    for package in projects_in("packages")? {
        let copy = TempDir::new()?;
        place::copy(&package, copy.path())?;
        copies.push(copy);
    }
    let mut args = vec![binary::commons()?.display().to_string()];
    args.extend(copies.iter().map(|copy| copy.path().display().to_string()));
    let tsc = Program::new(&path("tests/clients/browser"), "project-types.js", Path::new(env!("CARGO_TARGET_TMPDIR")))?;
    tsc.run_within(Duration::from_secs(300), &args.iter().map(String::as_str).collect::<Vec<_>>())?;
    Ok(())
}
