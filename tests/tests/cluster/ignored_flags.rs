//! A node warns of the flags that it ignores.

use anyhow::{Context, Result, ensure};
use std::time::Duration;
use tests::{Node, Setup, Verb, wait};

async fn wait_for_warnings(node: &Node, flags: &[&str]) -> Result<()> {
    let is_logged = |flag: &&str| node.stderr().contains(&format!("ignoring {flag}"));
    let are_logged = || async { Ok(flags.iter().all(is_logged).then_some(())) };
    wait::until("the warnings", Duration::from_secs(30), are_logged).await.with_context(|| node.stderr())?;
    ensure!(node.stderr().matches("ignoring --").count() == flags.len(), "{}", node.stderr());
    Ok(())
}

#[tokio::test]
async fn flags_that_have_no_effect_at_a_restart_or_a_join_get_a_warning() -> Result<()> {
    let mut first = Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--replication").arg("1").start().await?;
    wait_for_warnings(&first, &[]).await?;
    first.kill()?;
    let mut second = Setup::new(Verb::Start)?;
    first.setup.set("--replication", "5");
    first.setup.set("--join", second.listen().to_string());
    first.setup.set("--secret-file", first.setup.folder().join("missing"));
    first.setup.set("--mail", "outbox");
    first.setup.set("--mail-from", "shop@example.com");
    first.restart().await?;
    wait_for_warnings(&first, &["--replication 5", "--join", "--secret-file", "--mail-from"]).await?;
    // The default of --replication differs from the cluster's too, but that flag is not given.
    second.set("--join", first.listen().to_string());
    second.set("--secret-file", first.path("secret"));
    second.set_env("COMMONS_GROUPS", "8");
    wait_for_warnings(&second.start().await?, &["--groups 8"]).await
}
