//! The file in which a node records removals before the cluster's metadata shows them: its own, and those of nodes that
//! were removed by force (P29). It has one node id per line, and is replaced atomically.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::Path;
use wire::ids::NodeId;

const FILE: &str = "removed";

/// Returns the recorded nodes.
pub fn load(dir: &Path) -> io::Result<BTreeSet<NodeId>> {
    let path = dir.join(FILE);
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        text => text?,
    };
    let damaged = |_| io::Error::other(format!("{} is damaged; copy it from another node", path.display()));
    text.split_whitespace().map(|id| id.parse().map(NodeId).map_err(damaged)).collect()
}

/// Adds nodes to the record. It is on disk when this returns.
pub fn add(dir: &Path, nodes: &BTreeSet<NodeId>) -> io::Result<()> {
    let draft = dir.join("removed.new");
    let lines: Vec<String> = load(dir)?.union(nodes).map(|node| format!("{}\n", node.0)).collect();
    let mut file = fs::File::create(&draft)?;
    file.write_all(lines.concat().as_bytes())?;
    file.sync_all()?;
    fs::rename(&draft, dir.join(FILE))?;
    fs::File::open(dir)?.sync_all()
}
