//! Declared rate limits on three nodes. The cases are in `clients/npm/limits.mjs`.

use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::time::Duration;
use tests::binary;
use tests::cluster::{Cluster, Size};
use tokio::process::Command;

#[tokio::test]
async fn a_projects_limits_hold_across_the_cluster() -> Result<()> {
    let size = Size { nodes: 3, groups: 3 };
    let cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--trusted-proxy").arg("127.0.0.1"))).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let first = &cluster.nodes[0];
    let root = std::env::var_os("CARGO_MANIFEST_DIR").context("not run by cargo")?;
    let mut script = Command::new("node");
    script.arg(Path::new(&root).join("clients/npm/limits.mjs")).arg(binary::commons()?).arg(first.path("project"));
    script.args(cluster.nodes.iter().map(|node| format!("http://{}", node.http())));
    script.env("COMMONS_NODE", first.listen().to_string()).env("COMMONS_TOKEN", first.token().context("no token")?);
    let ran = script.env("COMMONS_WASM_CACHE", binary::wasm_cache()?).output().await.context("cannot run node")?;
    ensure!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    cluster.check_no_panic()
}
