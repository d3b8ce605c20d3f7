//! `commons test` in a package, and in an application that installs it.

use anyhow::{Result, ensure};
use std::path::Path;
use tests::cli;
use tests::place::TempDir;

const DESK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/node/packages/desk");
const GRANTS: &str = r#"["event:Publish", "email:Send", "wallet:Credit", "db:Create", "fetch:127.0.0.1", "public:hook", "the-ledger:Add"]"#;

const APPLICATION_TESTS: &str = r#"
export async function eachInstallationPaysOnce(t) {
  const book = (name) => t.owner.service(name).book({ slot: "9" }, { idempotencyKey: "same" });
  const calls = await t.together(["desk-a", "desk-b", "desk-a"].map(book));
  const { balance } = await t.owner.wallet.balance();
  if (calls.some((call) => call.error?.code >= 500)) return t.ok(Number(balance) <= 2);
  t.equal([calls.map((call) => call.value.place), balance], [["desk-a", "desk-b", "desk-a"], "2"]);
}
export async function mainKeepsItsVersion(t) {
  await t.together([t.owner.service("the-ledger").add()]);
  await t.settle();
  const main = await t.owner.service("the-ledger.function").describe({ name: "commons-main" });
  t.equal(Number(main.function.version), 1, "version");
}
export async function aRunFails(t) {
  t.ok(await t.owner.service("desk-b.workflow").start({ name: "ship", id: "late" }));
  await t.advance("4d");
}"#;

/// Writes a project that installs the package `desk` under each of `names`, and passes it the secret `desk`.
pub(crate) fn host_of_desks(folder: &Path, names: &[&str]) -> Result<()> {
    let entry = |name: &&str| {
        format!("[services.{name}]\ngrants = {GRANTS}\nenv = {{ PLACE = {name:?}, KEY = \"secret:desk\" }}\n")
    };
    let entries: String = names.iter().map(entry).collect();
    std::fs::write(folder.join("commons.toml"), format!("name = \"shop\"\n{entries}"))?;
    let (ledger, project) = (format!("{DESK}/tests/ledger"), folder.to_string_lossy());
    for (source, name) in [(ledger.as_str(), "the-ledger")].into_iter().chain(names.iter().map(|name| (DESK, *name))) {
        let added = cli::commons(["add", source, "--as", name, "--force", &project])?;
        ensure!(added.code == Some(0), "{added:?}");
    }
    Ok(())
}

#[test]
fn a_package_is_tested_under_the_rules_of_a_node() -> Result<()> {
    let output = cli::commons(["test", "--project", DESK, "--strict", "--seeds", "6"])?;
    ensure!(output.code == Some(0) && output.out.matches("(6 seeds").count() == 3, "{output:?}");
    Ok(())
}

#[test]
fn the_tests_of_an_application_include_its_installations() -> Result<()> {
    let project = TempDir::new()?;
    host_of_desks(project.path(), &["desk-a", "desk-b"])?;
    std::fs::write(project.path().join("shop.test.js"), APPLICATION_TESTS)?;
    let output = cli::commons(["test", "--project", &project.path().to_string_lossy(), "--strict", "--seeds", "8"])?;
    for line in ["eachInstallationPaysOnce (8 seeds", "aRunFails, seed 1", "in desk-b, the run late of ship failed"] {
        ensure!(output.code == Some(1) && output.out.contains(line), "{line}: {output:?}");
    }
    let output = cli::commons([
        "test",
        "--project",
        &project.path().to_string_lossy(),
        "--strict",
        "--name",
        "mainKeepsItsVersion",
    ])?;
    ensure!(output.out.contains("version: expected 1, but got 2"), "no seed deploys main again: {output:?}");
    Ok(())
}
