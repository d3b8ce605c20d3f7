//! When a release changes the default of a setting, a cluster that an earlier release created keeps the old default.

use anyhow::Result;
use serde_json::json;
use std::time::Duration;
use tests::backups::run_cli;
use tests::cli::commons_in;
use tests::{Node, Setup, Verb, wait};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Creates a cluster in an earlier format. No service runs in it until it is upgraded.
async fn node_of_format(format: u32) -> Result<Node> {
    let setup = Setup::new(Verb::Start)?.arg("--groups").arg("1").arg("--mail").arg("outbox");
    let node = setup.env("COMMONS_FORMATS", format!("2-{format}")).spawn()?;
    node.awaits_upgrade_from(format).await?;
    Ok(node)
}

/// Raises the format, and restarts the node once more, so that it depends on what the upgrade has recorded.
async fn upgrade(node: &mut Node) -> Result<()> {
    node.setup.set_env("COMMONS_FORMATS", format!("2-{}", wire::Formats::KNOWN.newest.0));
    for _ in 0..2 {
        node.stop().await?;
        node.restart().await?;
    }
    Ok(())
}

async fn set(node: &Node, key: &str, value: &str) -> Result<()> {
    node.caller().call("/v1/_/SetSetting", &json!({"key": key, "value": value})).await?.done().map(drop)
}

async fn wait_for_log(node: &Node, text: &str) -> Result<()> {
    wait::until(text, TIMEOUT, || async { Ok(node.stderr().contains(text).then_some(())) }).await
}

/// Returns the default that `commons config` shows for the spam check, and whether spam is really refused.
async fn spam_check(node: &Node) -> Result<(bool, bool)> {
    let listed = node.caller().call("/v1/_/Settings", &json!({"filter": "email.spam_check"})).await?.done()?;
    let spam = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X";
    let mail = json!({"from": "Shop", "to": "ana@example.com", "subject": "Test", "text_body": spam});
    let reply = node.caller().call("/v1/email/Send", &mail).await?.json()?;
    assert!(reply["reason"] == "spam" || reply["status"] == "stored", "{reply}");
    Ok((listed["settings"][0]["default_value"] == "true", reply["reason"] == "spam"))
}

#[tokio::test]
async fn the_spam_check_is_off_in_a_new_cluster_and_stays_on_in_an_upgraded_one() -> Result<()> {
    for (format, is_on) in [(8, false), (5, false), (4, true)] {
        let mut node = match format {
            8 => Setup::new(Verb::Start)?.arg("--mail").arg("outbox").start().await?,
            earlier => node_of_format(earlier).await?,
        };
        upgrade(&mut node).await?;
        assert_eq!(spam_check(&node).await?, (is_on, is_on));
        let opposite = json!({"key": "email.spam_check", "value": (!is_on).to_string()});
        node.caller().call("/v1/_/SetSetting", &opposite).await?.done()?;
        assert_eq!(spam_check(&node).await?, (is_on, !is_on));
        node.caller().call("/v1/_/UnsetSetting", &json!({"key": "email.spam_check"})).await?.done()?;
        assert_eq!(spam_check(&node).await?, (is_on, is_on));
        node.check_no_panic()?;
    }
    Ok(())
}

#[tokio::test]
async fn the_defaults_of_format_4_are_kept_unless_the_cluster_has_written_format_5() -> Result<()> {
    let keys = ["stock.cache_time", "backup.archive_every", "backup.use_proxy", "backup.create_parents"];
    for (writes_format_5, values) in [(false, ["15s", "0", "false", "true"]), (true, ["4h", "10s", "true", "false"])] {
        let mut node = node_of_format(4).await?;
        if writes_format_5 {
            node.stop().await?;
            node.setup.set_env("COMMONS_FORMATS", "2-5");
            node.spawn()?;
            node.awaits_upgrade_from(5).await?;
        }
        upgrade(&mut node).await?;
        for (key, value) in keys.into_iter().zip(values) {
            let listed = node.caller().call("/v1/_/Settings", &json!({ "filter": key })).await?.done()?;
            assert_eq!(listed["settings"][0]["value"], value, "{key}, with format 5: {writes_format_5}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn backups_work_as_before_after_an_upgrade_from_format_4() -> Result<()> {
    let mut node = node_of_format(4).await?;
    upgrade(&mut node).await?;
    let store = node.setup.folder().join("missing/daily");
    set(&node, "backup.to", &store.display().to_string()).await?;
    wait_for_log(&node, "made a backup").await?;
    assert!(node.stderr().contains("so it is created") && !store.join("log").exists());

    let (bucket, proxy) = (TcpListener::bind("127.0.0.1:0").await?, TcpListener::bind("127.0.0.1:0").await?);
    set(&node, "outbound.proxy", &format!("http://{}", proxy.local_addr()?)).await?;
    set(&node, "outbound.no_proxy", "example.com").await?;
    set(&node, "backup.s3_endpoint", &format!("http://{}", bucket.local_addr()?)).await?;
    set(&node, "backup.s3_secret_access_key", "not a real key").await?;
    set(&node, "backup.s3_access_key_id", "test").await?;
    set(&node, "backup.to", "s3://bucket/daily").await?;
    tokio::select! {
        biased;
        _ = proxy.accept() => anyhow::bail!("the backup used the proxy"),
        direct = tokio::time::timeout(TIMEOUT, bucket.accept()) => drop(direct??),
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_polled_node_stops_without_a_delay_after_an_upgrade_from_format_4() -> Result<()> {
    let mut node = node_of_format(4).await?;
    node.setup.set_env("COMMONS_SHUTDOWN_DELAY", "");
    upgrade(&mut node).await?;
    for _ in 0..3 {
        wait::pass(Duration::from_secs(1)).await;
        assert_eq!(node.caller().get("/readyz").await?.code, 200);
    }
    node.stop().await?;
    assert!(!node.stderr().contains("/readyz now fails"), "{}", node.stderr());
    Ok(())
}

#[tokio::test]
async fn the_doctor_warns_of_a_rotation_in_format_4_and_fails_after_a_later_one() -> Result<()> {
    let mut node = node_of_format(4).await?;
    let [data, store] = [node.data(), node.setup.folder().join("backups")].map(|path| path.display().to_string());
    let of_format_4 = vec![("COMMONS_FORMATS", "2-4".into())];
    for (env, code, finding) in
        [(of_format_4, 0, "replaced another before the upgrade"), (vec![], 1, "cannot be restored with")]
    {
        let (address, token) = (node.listen().to_string(), node.token().unwrap_or_default());
        let rotate = ["--node", &address, "--token", &token, "secret", "rotate", "--window", "0", "--data", &data];
        let rotated = commons_in(env, rotate)?;
        assert_eq!(rotated.code, Some(0), "{rotated:?}");
        upgrade(&mut node).await?;
        assert_eq!(run_cli(&node, &["backup", "create", "--to", &store])?.code, Some(0));
        let reported = || async { Ok(Some(run_cli(&node, &["doctor"])?).filter(|all| all.out.contains(finding))) };
        let doctor = wait::until(finding, TIMEOUT, reported).await?;
        assert_eq!(doctor.code, Some(code), "{doctor:?}");
    }
    node.check_no_panic()
}
