//! The cluster token, which is the operator's. It is created at the first start, in a file that only its owner can read
//! (P23). A node with a secret source keeps it in its encrypted secret file instead.

use cluster::trust::Keyring;
use rand::TryRngCore;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The file's name in the data directory.
pub const FILE: &str = "token";
const DRAFT: &str = "token.new";

/// Returns the token of this data directory, and creates one if there is none.
pub fn load_or_create(dir: &Path) -> io::Result<String> {
    read(dir)?.map_or_else(|| create(dir), Ok)
}

/// Returns the token in the token file, if that file exists.
pub(crate) fn read(dir: &Path) -> io::Result<Option<String>> {
    let path = dir.join(FILE);
    match charset::read(&path) {
        Ok(text) => checked(text.trim(), &path).map(Some),
        Err(missing) if missing.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(io::Error::new(error.kind(), format!("cannot read {}: {error}", path.display()))),
    }
}

/// Returns the cluster token for a starting node. `nodes` is the number of cluster members, or 0 if the cluster is
/// being created.
///
/// All nodes must accept the same token, so a lost token may be replaced only in a single-node cluster.
pub(crate) fn load_for_start(dir: &Path, keyring: &Keyring, nodes: usize) -> io::Result<String> {
    let path = dir.join(FILE);
    let is_lost = nodes > 0 && is_missing(dir, keyring);
    let (path, is_shared) = (path.display(), nodes > 1);
    let with_remedy = |error: io::Error| {
        let remedy = match is_shared {
            true => "Copy the file from another node, because all nodes of a cluster share the operator token",
            false => "Put the file back, or delete it and start again to get a new token",
        };
        io::Error::new(error.kind(), format!("{error}. {remedy}"))
    };
    if is_lost && is_shared {
        return Err(with_remedy(io::Error::new(io::ErrorKind::NotFound, format!("{path} is missing"))));
    }
    let stored = match keyring.secrets().vault {
        Some(vault) => vault.token,
        None => read(dir).map_err(|e| if e.kind() == io::ErrorKind::InvalidData { with_remedy(e) } else { e })?,
    };
    if let Some(token) = stored {
        return Ok(token);
    }
    let token = random()?;
    keep(dir, keyring, &token)?;
    if is_lost {
        tracing::warn!(%path, "the operator token was missing, so a new one was created; the old one no longer works");
    }
    Ok(token)
}

/// Returns whether the node has no token, in the form in which it stores one.
pub(crate) fn is_missing(dir: &Path, keyring: &Keyring) -> bool {
    match keyring.secrets().vault {
        Some(vault) => vault.token.is_none(),
        None => matches!(dir.join(FILE).try_exists(), Ok(false)),
    }
}

/// Stores the cluster's token, encrypted if the node has a secret source.
pub(crate) fn keep(dir: &Path, keyring: &Keyring, token: &str) -> io::Result<()> {
    let mut secrets = keyring.secrets();
    let Some(vault) = &mut secrets.vault else { return adopt(dir, token) };
    vault.token = Some(token.into());
    keyring.store(secrets).map_err(io::Error::other)
}

/// Durably deletes the token file, and a draft of it that a crash has left.
pub(crate) fn remove(dir: &Path) -> io::Result<()> {
    for name in [FILE, DRAFT] {
        match fs::remove_file(dir.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    fs::File::open(dir)?.sync_all()
}

/// Stores the cluster's token in this data directory.
pub fn adopt(dir: &Path, token: &str) -> io::Result<()> {
    let token = checked(token, &dir.join(FILE))?;
    match charset::read(dir.join(FILE)) {
        Ok(text) if text.trim() == token => Ok(()),
        _ => write(dir, &token),
    }
}

fn create(dir: &Path) -> io::Result<String> {
    let token = random()?;
    write(dir, &token)?;
    Ok(token)
}

fn random() -> io::Result<String> {
    let mut random = [0; 24];
    rand::rngs::OsRng.try_fill_bytes(&mut random).map_err(io::Error::other)?;
    let hex: String = random.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(format!("cmn_{hex}"))
}

fn write(dir: &Path, token: &str) -> io::Result<()> {
    // Write a temporary file and rename it, so that a crash never leaves a partial token.
    let (path, draft) = (dir.join(FILE), dir.join(DRAFT));
    let _ = fs::remove_file(&draft);
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
    file.write_all(format!("{token}\n").as_bytes())?;
    file.sync_all()?;
    fs::rename(&draft, &path)?;
    fs::File::open(dir)?.sync_all()
}

fn checked(token: &str, path: &Path) -> io::Result<String> {
    let plain = token.len() >= 16 && token.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if token.starts_with("cmn_") && plain {
        return Ok(token.to_string());
    }
    let what = "holds no token (cmn_ and at least 12 letters or digits)";
    Err(io::Error::new(io::ErrorKind::InvalidData, format!("{} {what}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn the_token_is_created_once_and_is_readable_only_by_its_owner() {
        let dir = std::env::temp_dir().join(format!("commons-token-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let keyring = Keyring::new(cluster::trust::Secret::random()).unwrap();
        let token = load_or_create(&dir).unwrap();
        assert!(token.starts_with("cmn_") && token.len() == 52);
        assert_eq!(load_or_create(&dir).unwrap(), token);
        assert_eq!(fs::metadata(dir.join(FILE)).unwrap().permissions().mode() & 0o777, 0o600);
        fs::write(dir.join(FILE), "").unwrap();
        assert!(load_or_create(&dir).unwrap_err().to_string().contains("holds no token"));
        assert!(load_for_start(&dir, &keyring, 3).unwrap_err().to_string().contains("Copy the file from another node"));
        fs::remove_file(dir.join(FILE)).unwrap();
        assert!(load_for_start(&dir, &keyring, 2).unwrap_err().to_string().contains("token is missing. Copy"));
        assert_ne!(load_for_start(&dir, &keyring, 1).unwrap(), token);
        fs::remove_dir_all(&dir).unwrap();
    }
}
