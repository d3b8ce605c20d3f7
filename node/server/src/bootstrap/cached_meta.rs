//! A copy of the cluster's metadata in the data directory. After a restart it tells the node which peers to contact.
//!
//! The file is encrypted with the cluster secret, because it holds the cluster's key. It is replaced atomically.

use cluster::meta::Meta;
use cluster::trust::{Keyring, TrustError};
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use wire::ids::ReplicaId;

/// The file's name in the data directory.
pub const FILE: &str = "meta";
const VERSION: u8 = 2;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedMeta {
    /// The lowest replica id that this node may open. Lower ones never belonged to this data directory, or are lost
    /// (Raft §4).
    pub floor: ReplicaId,
    /// Whether the directory's data is damaged or gone, and the cluster does not know that yet.
    pub lost: bool,
    pub meta: Meta,
}

/// The reason why the cached metadata cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CachedMetaError {
    #[error("{}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error(
        "wrong secret: {} belongs to a cluster with a different secret ({error}). Give this node that cluster's secret with --secret-file", path.display()
    )]
    Sealed { path: PathBuf, error: TrustError },
    #[error("cannot decode {} ({why}): it is damaged, or was written by a newer release", path.display())]
    Layout { path: PathBuf, why: String },
}

/// Reads the cached metadata, if there is any.
pub fn load(dir: &Path, keyring: &Keyring) -> Result<Option<CachedMeta>, CachedMetaError> {
    let path = dir.join(FILE);
    let sealed = match fs::read(&path) {
        Ok(sealed) => sealed,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(CachedMetaError::File { path, error }),
    };
    let layout = |why: String| CachedMetaError::Layout { path: path.clone(), why };
    let plain = keyring.unwrap(&sealed).map_err(|error| match error {
        TrustError::OtherSecret(_) => CachedMetaError::Sealed { path: path.clone(), error },
        other => layout(other.to_string()),
    })?;
    match plain.split_first() {
        Some((&VERSION, rest)) => wire::codec::decode(rest).map(Some).map_err(|why| layout(why.to_string())),
        Some((version, _)) => Err(layout(format!("version {version}"))),
        None => Err(layout("it is empty".into())),
    }
}

/// Writes the cached metadata. It is on disk when this returns.
pub fn save(dir: &Path, keyring: &Keyring, cached: &CachedMeta) -> io::Result<()> {
    let mut plain = vec![VERSION];
    plain.extend(wire::codec::encode(cached).map_err(io::Error::other)?);
    let (path, draft) = (dir.join(FILE), dir.join("meta.new"));
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
    file.write_all(&keyring.wrap(&plain))?;
    file.sync_all()?;
    fs::rename(&draft, &path)?;
    fs::File::open(dir)?.sync_all()
}
