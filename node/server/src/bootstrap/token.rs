//! The cluster token, which is the operator's. It is created at the first start, in a file that only its owner can read
//! (P23).

use rand::TryRngCore;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use wire::text_file;

/// The file's name in the data directory.
pub const FILE: &str = "token";

/// Returns the token of this data directory, and creates one if there is none.
pub fn load_or_create(dir: &Path) -> io::Result<String> {
    let path = dir.join(FILE);
    match text_file::read(&path) {
        Ok(text) => checked(text.trim(), &path),
        Err(missing) if missing.kind() == io::ErrorKind::NotFound => create(dir),
        Err(error) => Err(io::Error::new(error.kind(), format!("cannot read {}: {error}", path.display()))),
    }
}

/// Returns the cluster token for a starting node. `nodes` is the number of cluster members, or 0 if the cluster is
/// being created.
///
/// All nodes must accept the same token, so a lost token may be replaced only in a single-node cluster.
pub(crate) fn load_for_start(dir: &Path, nodes: usize) -> io::Result<String> {
    let path = dir.join(FILE);
    let is_lost = nodes > 0 && matches!(path.try_exists(), Ok(false));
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
    let token =
        load_or_create(dir).map_err(|e| if e.kind() == io::ErrorKind::InvalidData { with_remedy(e) } else { e })?;
    if is_lost {
        tracing::warn!(%path, "the operator token was missing, so a new one was created; the old one no longer works");
    }
    Ok(token)
}

/// Stores the cluster's token in this data directory.
pub fn adopt(dir: &Path, token: &str) -> io::Result<()> {
    let token = checked(token, &dir.join(FILE))?;
    match text_file::read(dir.join(FILE)) {
        Ok(text) if text.trim() == token => Ok(()),
        _ => write(dir, &token),
    }
}

fn create(dir: &Path) -> io::Result<String> {
    let mut random = [0; 24];
    rand::rngs::OsRng.try_fill_bytes(&mut random).map_err(io::Error::other)?;
    let hex: String = random.iter().map(|byte| format!("{byte:02x}")).collect();
    let token = format!("cmn_{hex}");
    write(dir, &token)?;
    Ok(token)
}

fn write(dir: &Path, token: &str) -> io::Result<()> {
    // Write a temporary file and rename it, so that a crash never leaves a partial token.
    let (path, draft) = (dir.join(FILE), dir.join("token.new"));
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
        let token = load_or_create(&dir).unwrap();
        assert!(token.starts_with("cmn_") && token.len() == 52);
        assert_eq!(load_or_create(&dir).unwrap(), token);
        assert_eq!(fs::metadata(dir.join(FILE)).unwrap().permissions().mode() & 0o777, 0o600);
        fs::write(dir.join(FILE), "").unwrap();
        assert!(load_or_create(&dir).unwrap_err().to_string().contains("holds no token"));
        assert!(load_for_start(&dir, 3).unwrap_err().to_string().contains("Copy the file from another node"));
        fs::remove_file(dir.join(FILE)).unwrap();
        assert!(load_for_start(&dir, 2).unwrap_err().to_string().contains("token is missing. Copy"));
        assert_ne!(load_for_start(&dir, 1).unwrap(), token);
        fs::remove_dir_all(&dir).unwrap();
    }
}
