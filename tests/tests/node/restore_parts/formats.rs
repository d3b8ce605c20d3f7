//! Restores and imports of data in an earlier format, which is migrated on its way into the running cluster.

use super::*;
use std::io::{BufRead, BufReader, Write};

/// Unpacks an archive of `tests/released`.
fn unpack(name: &str) -> Result<TempDir> {
    let (archive, folder) = (format!("{}/released/{name}.tar.xz", env!("CARGO_MANIFEST_DIR")), TempDir::new()?);
    ensure!(Command::new("tar").args(["-xf", &archive, "-C"]).arg(folder.path()).status()?.success());
    Ok(folder)
}

impl Site {
    /// Runs a command on the backup that is unpacked in `folder`.
    fn run_on(&self, folder: &TempDir, command: &str) -> Result<String> {
        let [from, secret] = ["backup", "n0/secret"].map(|name| folder.path().join(name).display().to_string());
        // Naming the backup makes the test independent of this machine's clock.
        let manifest = std::fs::read_dir(folder.path().join("backup/manifests"))?.next().context("no manifest")??;
        let name = manifest.file_name().display().to_string();
        self.run(&Vec::from_iter(command.split(' ').chain([name.as_str(), "--from", &from, "--secret-file", &secret])))
    }

    /// Kills a command once it has called `endpoint`.
    pub(super) fn kill_after(&self, args: &[&str], endpoint: &str) -> Result<()> {
        let (node, token) = (self.node.listen().to_string(), self.node.token().unwrap_or_default());
        let mut command = Command::new(binary::commons()?);
        command.args(args).args(["--node", &node, "--token", &token]);
        command.env("COMMONS_CONFIG", "/dev/null").env("COMMONS_TEST_STOP_AFTER_WRITES", "1");
        let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (mut stdin, stderr) = child.stdin.take().zip(child.stderr.take()).context("no pipes")?;
        let mut said = vec![];
        for line in BufReader::new(stderr).lines() {
            let line = line?;
            match line.strip_prefix("stopped after ") {
                Some(called) if called == endpoint => return Ok(child.kill().and(child.wait().map(drop))?),
                Some(_) => writeln!(stdin)?,
                None => said.push(line),
            }
        }
        anyhow::bail!("the command ended with {} before it called {endpoint}: {said:?}", child.wait()?)
    }
}

/// Checks a database of edition 2026 and one of edition 2027, which both had the rule `level == '1'`. The first rule
/// must be closed. The second would be closed too if its schema were translated by a step that ran twice.
async fn check_rules(http: &Http, [translated, unchanged]: [&str; 2]) -> Result<()> {
    for (database, expected) in [(translated, "(false)"), (unchanged, "level == '1'")] {
        let described = call(http, "db/DescribeDatabase", json!({"database": database})).await?;
        ensure!(described["tables"]["quoted"]["rules"]["read"] == expected, "{described}");
        let counted = call(http, "db/Count", json!({"table": format!("{database}/quoted")})).await?;
        ensure!(counted["count"] == 2, "{database}: {counted}");
    }
    Ok(())
}

#[tokio::test]
async fn an_account_is_restored_from_a_backup_of_release_0_1_1() -> Result<()> {
    let (site, old) = (Site::start().await?, unpack("db3261c/backup")?);
    site.run_on(&old, "restore --account acme")?;
    let acme = site.node.caller().new_token("acme", &["*"]).await?;
    ensure!(call(&acme, "db/ListTables", json!({})).await?["tables"][0].is_string());
    let report = site.run_on(&old, "backup drill")?;
    ensure!(report.contains("the drill passed") && report.contains("the backup is of cluster"), "{report}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_account_and_a_database_are_migrated_once_when_they_are_restored() -> Result<()> {
    let (site, old) = (Site::start().await?, unpack("awkward-7/backup")?);
    site.run_on(&old, "restore --account acme")?;
    let acme = site.node.caller().new_token("acme", &["*"]).await?;
    check_rules(&acme, ["app", "modern"]).await?;
    site.run_on(&old, "restore --account acme --database app --as earlier")?;
    check_rules(&acme, ["earlier", "modern"]).await?;
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_import_that_is_interrupted_during_its_migration_is_migrated_once() -> Result<()> {
    let (site, old) = (Site::start().await?, unpack("awkward-7/export")?);
    let export = old.path().join("export").display().to_string();
    let import = ["import", &export, "--account", "shop", "--replace"];
    site.kill_after(&import, "_.MigrateAccount")?;
    let resume = || async {
        let output = run_cli(&site.node, &["account", "resume", "shop"])?;
        Ok((!output.err.contains("is being restored")).then_some(output))
    };
    let refused = wait::until("the end of the killed command's lease", TIMEOUT, resume).await?;
    ensure!(refused.code == Some(1) && refused.err.contains("rows that are not migrated"), "{refused:?}");
    ensure!(site.shop.call("/v1/db/ListDatabases", &json!({})).await?.json()?["reason"] == "account_suspended");

    let report = site.run(&import)?;
    ensure!(report.contains("on-order") && report.contains("level == '1'"), "{report}");
    ensure!(report.contains("commons resume --account shop"), "{report}");
    check_rules(&site.shop, ["app", "modern"]).await?;
    // The findings of an import that has been replaced are not printed again.
    let count = |report: &str| report.matches("level == '1'").count();
    ensure!(count(&site.run(&import)?) == count(&report));
    check_rules(&site.shop, ["app", "modern"]).await?;
    site.node.check_no_panic()
}
