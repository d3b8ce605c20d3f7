//! The encrypted form of a data directory's secret file, which a node with a [`Source`] writes instead of plain text.
//!
//! The file holds the node's secrets and the operator token, once under each secret that the node holds. Any of them
//! therefore opens it, at every step of a rotation. If the source lists none of them, as after a recovery, there are
//! also copies under the source's secrets. So a node can always start again with the source that it last read.
//!
//! The encrypted form has the same file name as the plain one, so that one rename changes between them.

use super::file::{FileError, Secrets};
use super::source::{Source, SourceError};
use super::{KeyId, Secret, TrustError, sealed};
use serde::{Deserialize, Serialize};
use std::ffi::OsStr;
use std::fmt;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// The start of the file. The version and an [`Envelope`] follow.
pub(super) const HEADER: &[u8] = b"This file is encrypted, because its node runs with --secret-source.\n";
const VERSION: u8 = 1;

#[derive(Serialize, Deserialize)]
struct Envelope {
    /// The path of the source, for commands that are given only the data directory.
    source: Vec<u8>,
    /// The [`Contents`], encrypted under one secret each. The first is the node's current secret.
    copies: Vec<Vec<u8>>,
}

#[derive(Serialize, Deserialize)]
struct Contents {
    /// The current secret, followed by the accepted ones.
    secrets: Vec<String>,
    former: Vec<KeyId>,
    token: Option<String>,
}

/// What a node with a source keeps in addition to its secrets.
#[derive(Clone)]
pub struct Vault {
    pub source: Source,
    /// The secrets that were current on this node before. A source may still list them, but they are never used again.
    pub former: Vec<KeyId>,
    /// The operator token. A node that has not created or joined a cluster yet may have none.
    pub token: Option<String>,
}

impl fmt::Debug for Vault {
    /// Never shows the token.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Vault").field("source", &self.source).finish_non_exhaustive()
    }
}

impl Vault {
    /// Returns the secret on the first line of the source, if it is a candidate for replacing `current`.
    pub fn next_secret(&self, current: &Secret) -> Option<&Secret> {
        Some(self.source.first()).filter(|first| *first != current && !self.former.contains(&first.key_id()))
    }
}

/// Returns the contents of the encrypted file.
pub(super) fn encode(secrets: &Secrets, vault: &Vault) -> Result<Vec<u8>, wire::codec::CodecError> {
    let contents = Contents {
        secrets: secrets.all().map(Secret::text).collect(),
        former: vault.former.clone(),
        token: vault.token.clone(),
    };
    let plain = wire::codec::encode(&contents)?;
    let listed = vault.source.secrets();
    let mut keys: Vec<&Secret> = secrets.all().collect();
    if !keys.iter().any(|key| listed.contains(key)) {
        keys.extend(listed);
    }
    let envelope = Envelope {
        source: vault.source.path.as_os_str().as_bytes().to_vec(),
        copies: keys.into_iter().map(|key| sealed::wrap(key, &plain)).collect(),
    };
    let mut bytes = [HEADER, &[VERSION]].concat();
    bytes.extend(wire::codec::encode(&envelope)?);
    Ok(bytes)
}

/// Decrypts the file `path`, whose contents are `bytes`, with `given` or else with the source that the file names.
pub(super) fn decode(path: &Path, bytes: &[u8], given: Option<&Source>) -> Result<Secrets, FileError> {
    let damaged = || FileError::from(SourceError::Damaged(path.into()));
    let Some([VERSION, body @ ..]) = bytes.strip_prefix(HEADER) else { return Err(damaged()) };
    let envelope: Envelope = wire::codec::decode(body).map_err(|_| damaged())?;
    let recorded = Path::new(OsStr::from_bytes(&envelope.source));
    let source = match given {
        Some(given) => given.clone(),
        None => Source::read(recorded)?,
    };
    let opened: Vec<_> = envelope.copies.iter().map(|copy| sealed::unwrap(source.secrets.iter(), copy)).collect();
    let Some(plain) = opened.iter().flatten().next() else {
        let is_intact = opened.iter().all(|copy| matches!(copy, Err(TrustError::OtherSecret(_))));
        return Err(match opened.first() {
            Some(&Err(TrustError::OtherSecret(needed))) if is_intact => {
                SourceError::Lacks { path: path.into(), listing: source.path, needed }.into()
            }
            _ => damaged(),
        });
    };
    let Contents { secrets, former, token } = wire::codec::decode(plain).map_err(|_| damaged())?;
    let secrets: Result<Vec<Secret>, _> = secrets.iter().map(|text| Secret::parse(text)).collect();
    let secrets = secrets.map_err(|_| damaged())?;
    let (current, accepted) = secrets.split_first().ok_or_else(damaged)?;
    // A command may be given a temporary copy of the source, which must not become the node's source.
    let vault = Vault { source: Source { path: recorded.into(), ..source }, former, token };
    Ok(Secrets { current: current.clone(), accepted: accepted.to_vec(), file: Some(path.into()), vault: Some(vault) })
}
