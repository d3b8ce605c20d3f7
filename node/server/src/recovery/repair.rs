//! `commons repair`, which lets a single-node cluster with a damaged log continue without the lost log entries (P17).

use crate::error::StartError;
use std::fmt::Write;
use std::path::Path;
use std::sync::Arc;
use storage::data_dir::DataDir;
use storage::disk::RealDisk;
use storage::log::{Log, Options};

/// Truncates the log in `data` at its damage, and reports what may be lost. The node must not be running.
pub fn repair(data: &Path) -> Result<String, StartError> {
    let folder = DataDir::open(data, crate::bootstrap::formats::known())?;
    let Some(identity) = folder.identity() else { return Err(StartError::NoNode(data.to_path_buf())) };
    let disk = RealDisk::open(folder.log()).map_err(|error| StartError::LogFolder { folder: folder.log(), error })?;
    let repaired = Log::repair(Arc::new(disk), &Options::new(identity.cluster, identity.node))
        .map_err(crate::assembly::AssemblyError::Log)?;
    if repaired.damages.is_empty() {
        return Ok("the log is intact: nothing was truncated\n".into());
    }
    let mut report = String::from("the log was truncated (a permanent record is kept); possible losses:\n");
    for damage in &repaired.damages {
        // Writing to a string cannot fail.
        let _ = writeln!(report, "  {damage}");
    }
    for (replica, start) in &repaired.emptied {
        let _ = writeln!(report, "  {replica}: every entry after {}", start.index);
    }
    report.push_str("start the node again with: commons start --data ");
    let _ = writeln!(report, "{}", data.display());
    Ok(report)
}
