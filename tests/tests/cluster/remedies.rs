//! Tests the advice that the operator gets when a node has an expired certificate, a lost token or damaged files.

use anyhow::{Context, Result, ensure};
use std::fs;
use std::time::Duration;
use tests::cli::commons;
use tests::cluster::{Cluster, Size};
use tests::{Node, wait};

const SOON: Duration = Duration::from_secs(90);

async fn pair() -> Result<Cluster> {
    let cluster = Cluster::start(Size { nodes: 2, groups: 1 }, None).await?;
    cluster.settled(SOON).await?;
    Ok(cluster)
}

/// Starts the node without one of its files, and returns the error with which it refused to start.
async fn refusal_without(node: &mut Node, name: &str) -> Result<String> {
    let aside = node.setup.folder().join("aside");
    fs::rename(node.path(name), &aside)?;
    node.spawn()?;
    let exit = node.ended(SOON).await?;
    ensure!(exit.code() == Some(1) && !node.path(name).exists(), "{exit:?}");
    fs::rename(&aside, node.path(name))?;
    Ok(exit.said)
}

#[tokio::test]
async fn errors_never_advise_restoring_an_old_copy_of_a_members_files() -> Result<()> {
    let mut cluster = pair().await?;
    let node = &mut cluster.nodes[1];
    node.kill()?;
    for name in ["state", "log", "identity"] {
        let said = refusal_without(node, name).await?;
        ensure!(said.contains("Other nodes hold the same data") && !said.contains("put back"), "{name}: {said}");
    }
    let said = refusal_without(node, "meta").await?;
    ensure!(said.contains("If other nodes hold the same data") && said.contains("On a single node"), "{said}");
    fs::remove_file(node.path("state/CURRENT"))?;
    node.spawn()?;
    wait::until("the files to be set aside", SOON, || async { Ok(node.said().find("set aside")) }).await?;
    ensure!(!node.said().contains("put back") && !node.said().contains("Restore"), "{}", node.said());
    Ok(())
}

#[tokio::test]
async fn a_cluster_member_does_not_generate_a_new_token_if_its_token_is_lost() -> Result<()> {
    let mut cluster = pair().await?;
    cluster.nodes[1].kill()?;
    let said = refusal_without(&mut cluster.nodes[1], "token").await?;
    ensure!(said.contains("token is missing. Copy the file from another node"), "{said}");
    Ok(())
}

#[tokio::test]
async fn the_doctor_reports_the_expired_certificate_of_another_node() -> Result<()> {
    let mut cluster = pair().await?;
    let (mut parameters, key) = (rcgen::CertificateParams::new(["localhost".into()])?, rcgen::KeyPair::generate()?);
    parameters.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let node = &mut cluster.nodes[1];
    for (flag, pem) in [("--tls-cert", parameters.self_signed(&key)?.pem()), ("--tls-key", key.serialize_pem())] {
        let file = node.setup.folder().join(&flag[2..]);
        fs::write(&file, format!("\u{feff}{}", pem.replace('\n', "\r\n")))?;
        node.setup.set(flag, file);
    }
    node.kill()?;
    node.spawn()?;
    let (address, token) = (cluster.nodes[0].listen().to_string(), cluster.nodes[0].token().context("no token")?);
    let reports = || async {
        let ran = commons(["doctor", "--node", &address, "--token", &token])?;
        Ok(ran.out.contains("error: the TLS certificate of n2 expired at 2020-01-01").then_some(ran.code))
    };
    ensure!(wait::until("the doctor's certificate error", SOON, reports).await? == Some(1));
    Ok(())
}
