//! Tests a node under the conditions of real deployments: a low limit on open files, little memory, proxies, `sudo`, a
//! configuration file and silent disk corruption.

use anyhow::{Context, Result, ensure};
use rand::distr::{Alphanumeric, SampleString};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::time::Duration;
use tests::cli::{commons, commons_reading};
use tests::faults::flip_in_largest_table;
use tests::http::{Http, Reply};
use tests::{Node, Setup, Verb, binary, wait};
use tokio::net::TcpStream;

const TIMEOUT: Duration = Duration::from_secs(60);

fn small() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("1"))
}

/// Posts a call as a proxy would.
async fn forwarded(node: &Node, token: &str, client: &str, path: &str, body: &Value) -> Result<Reply> {
    let headers = [("Idempotency-Key", path), ("X-Forwarded-For", client)];
    Ok(Http::new(node.http(), Some(token.into())).send("POST", path, &headers, body.to_string().as_bytes()).await?)
}

#[tokio::test]
async fn idle_connections_leave_enough_file_descriptors_for_storage() -> Result<()> {
    let node = small()?.under(["sh", "-c", "ulimit -n 256; exec \"$@\"", "sh"]).start().await?;
    let client = node.client().await?;
    let mut idle = vec![];
    for address in [node.http(), node.listen()].repeat(300) {
        idle.push(TcpStream::connect(address).await?);
    }
    // This is more than a write buffer holds, so the state engine must create a file.
    for key in 0..24 {
        client.call_json("cache", "Set", &json!({"key": key.to_string(), "value": "x".repeat(500 << 10)})).await?;
    }
    let open = fs::read_dir(format!("/proc/{}/fd", node.pid()))?.count();
    ensure!(open < 192 && !node.stderr().contains("Too many open files"), "{open} files are open: {}", node.stderr());
    ensure!(node.stderr().matches("too many are open").count() <= 2, "{}", node.stderr());
    Ok(())
}

#[tokio::test]
async fn a_picture_that_does_not_fit_the_configured_memory_is_refused() -> Result<()> {
    let setup = small()?;
    let file = setup.folder().join("node.toml");
    fs::write(&file, "memory = '1GiB'\nscrub_interval = 0\n")?;
    let node = setup.env("COMMONS_NODE_CONFIG", file).env("COMMONS_MEMORY", "512MiB").start().await?;
    ensure!(node.metric("memory_budget_bytes").await? == f64::from(512 << 20));
    ensure!(node.metric("scrub_passes").await.is_err());
    let code = node.caller().call("/v1/qr/Generate", &json!({"text": "a", "inline": true})).await?.done()?;
    let resize = |side: u32| json!({"base64": code["data"], "width": side, "height": side});
    node.caller().call("/v1/image/Resize", &resize(40)).await?.done()?;
    let refused = node.caller().call("/v1/image/Resize", &resize(5000)).await?;
    ensure!(refused.code == 413 && refused.text().contains("this node has 192 MiB"), "{}", refused.text());
    Ok(())
}

#[tokio::test]
async fn the_forwarded_client_address_is_logged_only_if_the_proxy_is_trusted() -> Result<()> {
    for (proxy, expected) in [("127.0.0.0/8", "192.0.2.7"), ("10.0.0.1", "127.0.0.1")] {
        let node = small()?.arg("--trusted-proxy").arg(proxy).start().await?;
        let token = node.token().context("no token")?;
        let create = json!({"account": "acme"});
        // The second call is a retry from another address, which must get the first reply.
        for client in ["203.0.113.1, 192.0.2.7", "192.0.2.8"] {
            forwarded(&node, &token, client, "/v1/account/Create", &create).await?.done()?;
        }
        let request = json!({"account": "acme", "scopes": ["cache"]});
        forwarded(&node, &token, "192.0.2.7", "/v1/account/CreateToken", &request).await?;
        forwarded(&node, &token, "192.0.2.7", "/v1/_/Undrain", &json!({"node": 1})).await?;
        let entries = wait::until("three audit entries", TIMEOUT, || async {
            let log = node.caller().call("/v1/account/Audit", &json!({})).await?.done()?;
            Ok(log["entries"].as_array().filter(|entries| entries.len() >= 3).cloned())
        });
        let entries = entries.await?;
        ensure!(entries.len() == 3 && entries.iter().all(|entry| entry["address"] == expected), "{entries:?}");
        for _ in 0..3 {
            forwarded(&node, "cmn_wrong", "192.0.2.7", "/v1/cache/Get", &json!({})).await?;
        }
        let log = node.stderr();
        ensure!(log.matches(&format!("refused a token client={expected}")).count() == 1, "{log}");
        ensure!(!log.contains("cmn_wrong"), "{log}");
    }
    Ok(())
}

/// Returns the owners of everything in a directory.
fn owners(directory: &Path) -> Result<Vec<u32>> {
    let mut all = vec![];
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        all.push(path.metadata()?.uid());
        if path.is_dir() {
            all.extend(owners(&path)?);
        }
    }
    Ok(all)
}

#[tokio::test]
async fn root_leaves_no_files_in_another_users_data_directory() -> Result<()> {
    const NOBODY: u32 = 65_534;
    ensure!(binary::is_root(), "this test needs root, to change the owner of files");
    let mut node = small()?.start().await?;
    node.stop().await?;
    let (data, secret) = (node.data().display().to_string(), fs::read_to_string(node.path("secret"))?);
    fs::set_permissions(node.setup.folder(), fs::Permissions::from_mode(0o755))?;
    ensure!(std::process::Command::new("chown").args(["-R", &NOBODY.to_string(), &data]).status()?.success());
    for (output, code) in [
        (commons(["repair", "--data", &data])?, 0),
        (commons_reading(["secret", "set", "--data", &data], &secret)?, 0),
        (commons(["recover", "--lost-quorum", "--data", &data])?, 1),
    ] {
        ensure!(output.code == Some(code) && output.err.contains("running as user 65534"), "{output:?}");
    }
    ensure!(owners(&node.data())?.iter().all(|owner| *owner == NOBODY));
    Ok(())
}

#[tokio::test]
async fn the_scrubber_finds_damage_in_rows_that_nobody_reads() -> Result<()> {
    let mut node = small()?.arg("--scrub-interval").arg("1s").start().await?;
    let mut random = StdRng::seed_from_u64(1);
    // The damage is in the middle row, so it is not in the first slice that the scrubber reads.
    for key in 0..5 {
        let row = json!({"key": key.to_string(), "value": Alphanumeric.sample_string(&mut random, 200 << 10)});
        node.caller().call("/v1/cache/Set", &row).await?.done()?;
    }
    wait::until("a scrub", TIMEOUT, || async { Ok((node.metric("scrub_passes").await? > 0.0).then_some(())) }).await?;
    node.stop().await?;
    flip_in_largest_table(&node.data())?;
    node.restart().await?;
    wait::until("the damage", TIMEOUT, || async { Ok((node.metric("scrub_failing").await? > 0.0).then_some(())) })
        .await?;
    ensure!(node.metric("scrub_passes").await? == 0.0);
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "x"})).await?.done().map(drop)
}
