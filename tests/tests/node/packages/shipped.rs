//! Tests and type-checks the packages in `packages`. It also type-checks the examples that are written in TypeScript.

use anyhow::Result;
use std::path::Path;
use std::time::Duration;
use tests::applications::{check_packages_pass, check_passes_with, path, projects_in, sauna};
use tests::binary;
use tests::npm::Program;
use tests::place::{self, TempDir};

#[test]
fn the_packages_pass_their_tests() -> Result<()> {
    check_packages_pass(1)
}

/// CI runs this test instead of the one above. The module `stripe` runs the tests of `subscriptions`.
#[test]
fn bookings_and_notifications_each_pass_one_test() -> Result<()> {
    let check = |package, test| check_passes_with(&path(package), 1, &["--strict", "--name", test]);
    check("packages/bookings", "aHoldThatIsConfirmedAsItExpiresGoesToOneUser")?;
    check("packages/notifications", "eachNotificationIsStoredAndMailedOnce")
}

#[test]
fn the_packages_and_their_example_fit_their_generated_types() -> Result<()> {
    let mut copies = vec![sauna()?];
    for project in projects_in("packages")?.into_iter().chain([path("examples/helpdesk")]) {
        let copy = TempDir::new()?;
        place::copy(&project, copy.path())?;
        copies.push(copy);
    }
    let mut args = vec![binary::commons()?.display().to_string()];
    args.extend(copies.iter().map(|copy| copy.path().display().to_string()));
    let tsc = Program::new(&path("tests/clients/browser"), "project-types.js", Path::new(env!("CARGO_TARGET_TMPDIR")))?;
    tsc.run_within(Duration::from_secs(300), &args.iter().map(String::as_str).collect::<Vec<_>>())?;
    Ok(())
}
