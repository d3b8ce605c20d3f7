//! This module finds the nodes that run on this machine, for commands that name no node.

use cluster::trust::file as secrets;
use node_server::bootstrap::address;
use std::ffi::OsStr;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The most nodes that one message lists.
const LISTED_MAX: usize = 3;

/// A running node, and its data directory.
pub struct LocalNode {
    pub address: SocketAddr,
    data: PathBuf,
}

impl LocalNode {
    /// Returns the node whose data directory contains this token file.
    pub fn of_token_file(file: &Path) -> Option<LocalNode> {
        LocalNode::in_directory(file.parent()?)
    }

    fn in_directory(data: &Path) -> Option<LocalNode> {
        Some(LocalNode { address: address::read(data)?, data: data.into() })
    }

    /// Returns the cluster's CA certificate if the connection needs TLS, which is the case unless it is over loopback.
    pub fn ca(&self) -> Option<String> {
        if self.address.ip().is_loopback() {
            return None;
        }
        Some(secrets::load_directory(&self.data, None).ok()?.keyring().ok()?.ca_pem())
    }
}

/// Returns advice on how to connect to the nodes that are running according to the directory `proc`, or `None` if there
/// are none. `program` is the file name of this binary. The CLI does not try these nodes itself, because the token may
/// be meant for another cluster.
pub fn advice(proc: &Path, program: &OsStr) -> Option<String> {
    let processes = fs::read_dir(proc).ok()?.flatten().map(|entry| entry.path());
    let processes: Vec<PathBuf> = processes.filter(|process| is_node(process, program)).collect();
    let describe =
        |LocalNode { address, data }| format!("--token-file {} for the one at {address}", data.join("token").display());
    let mut found: Vec<String> = processes.iter().filter_map(|process| locate(process)).map(describe).collect();
    found.sort();
    found.truncate(LISTED_MAX);
    let how = match found.is_empty() {
        true => "its --listen address as --node, or --token-file DIR/token".into(),
        false => found.join(", or "),
    };
    (!processes.is_empty()).then(|| format!("a local node is running, but does not answer at that address. Pass {how}"))
}

fn is_node(process: &Path, program: &OsStr) -> bool {
    let line = fs::read(process.join("cmdline")).unwrap_or_default();
    let mut words = line.split(|byte| *byte == 0).map(OsStr::from_bytes);
    words.next().and_then(|path| Path::new(path).file_name()) == Some(program) && words.any(|word| word == "start")
}

/// A node keeps `DIR/lock` open. Only its own user and root can see that.
fn locate(process: &Path) -> Option<LocalNode> {
    let open = fs::read_dir(process.join("fd")).ok()?.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    open.filter(|file| file.ends_with("lock")).find_map(|lock| LocalNode::in_directory(lock.parent()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_node_is_found_by_its_lock_file() {
        let root = tempfile::tempdir().unwrap();
        let (process, data) = (root.path().join("41"), root.path().join("data"));
        let advice = || advice(root.path(), "commons".as_ref());
        fs::create_dir_all(process.join("fd")).unwrap();
        for other in ["commons\0doctor\0", "/bin/npm\0start\0"] {
            fs::write(process.join("cmdline"), other).unwrap();
            assert_eq!(advice(), None);
        }
        fs::write(process.join("cmdline"), "/usr/bin/commons\0start\0").unwrap();
        assert!(advice().unwrap().ends_with("Pass its --listen address as --node, or --token-file DIR/token"));
        fs::create_dir(&data).unwrap();
        fs::write(data.join("address"), "127.0.0.5:7171\n").unwrap();
        std::os::unix::fs::symlink(data.join("lock"), process.join("fd/9")).unwrap();
        let expected = format!("Pass --token-file {}/token for the one at 127.0.0.5:7171", data.display());
        assert!(advice().unwrap().ends_with(&expected));
    }
}
