//! Restarts all nodes on old copies of their data, to prove that the checks detect lost writes.

use anyhow::Result;
use tests::cluster::Cluster;
use tests::place;

/// Copies the data directories of all nodes.
pub fn prepare(cluster: &Cluster) -> Result<()> {
    for number in cluster.members() {
        let node = &cluster.nodes[number];
        let copy = node.setup.folder().join("before");
        let _ = std::fs::remove_dir_all(&copy);
        place::copy(&node.data(), &copy)?;
    }
    Ok(())
}

/// Kills all nodes and restarts them on the copies.
pub fn inject(cluster: &mut Cluster) -> Result<Vec<usize>> {
    let members = cluster.members();
    for number in &members {
        cluster.nodes[*number].kill()?;
    }
    for number in &members {
        let node = &mut cluster.nodes[*number];
        std::fs::remove_dir_all(node.data())?;
        place::copy(&node.setup.folder().join("before"), &node.data())?;
        node.spawn()?;
    }
    Ok(members)
}
