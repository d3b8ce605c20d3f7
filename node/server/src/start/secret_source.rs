//! Keeps the cluster secret and the operator token off the data disk, for a node with a secret source (P19).
//!
//! Such a node stores both only in the encrypted form of its secret file ([`cluster::trust::vault`]). This module
//! changes a directory to that form and back, and chooses the secrets with which the node starts.

use crate::bootstrap::{cached_meta, token};
use crate::error::StartError;
use cluster::meta::{DataKey, Meta};
use cluster::trust::file::{self, FILE, FileError, Secrets};
use cluster::trust::rotation::Phase;
use cluster::trust::source::{self, Source, SourceError};
use cluster::trust::vault::Vault;
use cluster::trust::{KeyId, Keyring, Secret};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Returns the keyring of a node that starts with `source`, and leaves no plain secret or token in its directory.
/// Nothing is changed unless the source opens the directory. `settled` says whether the directory has an identity.
pub fn open(data: &Path, source: Source, settled: bool) -> Result<Keyring, StartError> {
    source.check_place(data)?;
    let stored = match file::load_directory(data, Some(&source)) {
        Ok(stored) => Some(stored),
        Err(FileError::Missing(_)) => None,
        // A directory without an identity has no data, and an earlier attempt may have left a wrong secret in it.
        Err(_) if !settled => None,
        Err(error) => return Err(error.into()),
    };
    let before = stored.as_ref().and_then(|stored| stored.vault.clone());
    if let Some(earlier) = earlier_secret(data)? {
        match before {
            Some(_) => tracing::warn!("{}", SourceError::EarlierSecret(earlier)),
            None => return Err(FileError::from(SourceError::EarlierSecret(earlier)).into()),
        }
    }
    let (former, kept_token) = before.map(|vault| (vault.former, vault.token)).unwrap_or_default();
    // A token file wins over the encrypted token, because that is how the operator changes the token.
    let token = token::read(data).map_err(|e| StartError::File("the token", e))?.or(kept_token);
    let vault = Vault { source: source.clone(), former, token };
    let (current, accepted) = match settled {
        true => secrets_of_member(data, stored, &vault)?,
        false => (source.first().clone(), source.secrets()[1..].to_vec()),
    };
    let keyring = Secrets::of_directory(data, current, accepted, Some(vault)).keyring()?;
    file::save(&data.join(FILE), &keyring.secrets())?;
    token::remove(data).map_err(|e| StartError::File("the token", e))?;
    let device = |path: &Path| path.metadata().ok().map(|about| about.dev());
    if device(source.path()) == device(data) {
        let source = source.path().display();
        tracing::warn!(%source, "the secret source is on the same file system as the data, so a stolen disk has both");
    }
    Ok(keyring)
}

/// Returns the current secret and the accepted ones of a directory that has an identity.
fn secrets_of_member(data: &Path, stored: Option<Secrets>, vault: &Vault) -> Result<(Secret, Vec<Secret>), StartError> {
    let source = &vault.source;
    if let Some(plain) = stored.as_ref().filter(|stored| stored.vault.is_none())
        && !source.secrets().contains(&plain.current)
    {
        let (path, listing, needed) = (data.join(FILE), source.path().into(), plain.current.key_id());
        return Err(FileError::from(SourceError::Lacks { path, listing, needed }).into());
    }
    let known: Vec<Secret> = stored.iter().flat_map(Secrets::all).chain(source.secrets()).cloned().collect();
    let meta_file = data.join(cached_meta::FILE);
    let mut needed: Vec<KeyId> = fs::read(&meta_file).iter().flat_map(|bytes| Keyring::named_in(bytes)).collect();
    let all = Secrets::new(known[0].clone(), known.clone()).keyring()?;
    match cached_meta::load(data, &all) {
        Ok(Some(cached)) => {
            // A restored directory may be encrypted already, and upgrades its format when it starts.
            if stored.as_ref().is_none_or(|stored| stored.vault.is_none()) {
                check_format(&cached.meta)?;
            }
            needed.extend(needed_by(&cached.meta));
        }
        Ok(None) => needed.extend(stored.iter().flat_map(Secrets::all).map(Secret::key_id)),
        Err(cached_meta::CachedMetaError::Sealed { .. }) if !needed.is_empty() => {
            let (path, listing, needed) = (meta_file, source.path().into(), needed[0]);
            return Err(FileError::from(SourceError::Lacks { path, listing, needed }).into());
        }
        Err(error) => return Err(error.into()),
    }
    let mut accepted = select(&known, &needed);
    let current = stored.map(|stored| stored.current).or_else(|| accepted.first().cloned());
    let current = current.unwrap_or_else(|| source.first().clone());
    // The cluster may have rotated to the source's next secret while this node was down.
    accepted.extend(vault.next_secret(&current).filter(|next| !accepted.contains(next)).cloned());
    Ok((current, accepted))
}

/// Drops the secrets of the source that the cluster does not use, once a new node knows its cluster. `joined` is that
/// cluster's metadata, or `None` if the node creates the cluster. A keyring without a source stays as it is.
pub fn settle(data: &Path, keyring: &Keyring, joined: Option<&Meta>) -> Result<(), StartError> {
    let held = keyring.secrets();
    let Some(vault) = held.vault.clone() else { return Ok(()) };
    joined.map_or(Ok(()), check_format)?;
    let used = select(vault.source.secrets(), &joined.map(needed_by).unwrap_or_default());
    let current = used.first().cloned().unwrap_or(held.current);
    let stored = keyring.store(Secrets::of_directory(data, current, used, Some(vault)));
    stored.map_err(|error| StartError::File("the secret", io::Error::other(error)))
}

fn check_format(meta: &Meta) -> Result<(), FileError> {
    if source::is_supported(meta.active) { Ok(()) } else { Err(SourceError::UpgradePending.into()) }
}

/// Returns the secrets that a node with this metadata needs, beginning with the one that encrypts the data key.
fn needed_by(meta: &Meta) -> Vec<KeyId> {
    let mut needed = match &meta.data_key {
        DataKey::Wrapped(sealed) => Keyring::named_in(sealed).into_iter().collect(),
        DataKey::Plain(_) => Vec::new(),
    };
    if let Some(rotation) = &meta.rotation {
        needed.extend((rotation.phase != Phase::Closed).then_some(rotation.from));
        needed.push(rotation.to);
    }
    needed
}

/// Returns the `known` secrets that have these ids, in the order of the ids and without repetitions.
fn select(known: &[Secret], ids: &[KeyId]) -> Vec<Secret> {
    let mut selected = Vec::new();
    for secret in ids.iter().filter_map(|id| known.iter().find(|secret| secret.key_id() == *id)) {
        if !selected.contains(secret) {
            selected.push(secret.clone());
        }
    }
    selected
}

/// Finds a plain secret that a rotation (`secret-ID`), a recovery (`before-recovery-N/secret`) or the operator has
/// left. It opens old copies of the data key, which never changes. It is not deleted, because backups may need it.
fn earlier_secret(data: &Path) -> Result<Option<PathBuf>, FileError> {
    let entries = fs::read_dir(data).map_err(|error| FileError::Read { path: data.into(), error })?;
    let (own, draft) = (data.join(FILE), data.join(FILE).with_extension("new"));
    let files = entries.flatten().map(|entry| entry.path()).map(|path| match path.is_dir() {
        true => path.join(FILE),
        false => path,
    });
    Ok(files.filter(|path| *path != own && *path != draft && path.is_file() && file::load(path).is_ok()).min())
}

/// Writes the secret and the token of an encrypted directory in plain text again, if the file `given` opens it.
pub fn leave(data: &Path, given: &Path) -> Result<(), StartError> {
    let mut secrets = file::load_directory(data, Some(&Source::read(given)?))?;
    // The token is written first, because the plain secret file has no place for it.
    if let Some(token) = secrets.vault.take().and_then(|vault| vault.token)
        && !data.join(token::FILE).exists()
    {
        token::adopt(data, &token).map_err(|e| StartError::File("the token", e))?;
    }
    file::save(&data.join(FILE), &secrets)?;
    tracing::warn!("--secret-file has replaced --secret-source, so the secret and the token are in the data directory");
    Ok(())
}
