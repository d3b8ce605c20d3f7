//! Reads what earlier pushes have stored in the account.

use crate::api::calls::Reader;
use crate::api::code::{self, CopyPath, FileReply};
use crate::api::package;
use crate::api::secret;
use crate::document::Map;
use crate::error::{Error, Result};
use crate::model::archive::{self, Files};
use crate::model::earlier::Earlier;
use crate::model::file::File;
use crate::model::history::{self, History, Release};
use crate::model::notes::{self, ArchiveCopy, Note, Stored, Versioned, digest};
use crate::model::secrets::Secret;
use crate::model::snapshot::HostSecrets;
use flate2::read::GzDecoder;
use serde_json::Value;
use service_package::HOST_SECRET_PREFIX;
use std::collections::BTreeMap;
use std::io::BufReader;

pub fn secret(api: &Reader, key: &str) -> Result<Option<String>> {
    Ok(api.find(secret::GET, key.into())?.map(|secret| secret.value))
}

/// Returns the text of a note.
pub fn note_text(api: &Reader, key: &str) -> Result<Option<String>> {
    Ok(api.find(secret::GET_NOTE, key.into())?.map(|secret| secret.value))
}

pub fn versioned<T: Stored>(api: &Reader) -> Result<Vec<Versioned<T>>> {
    let mut all = vec![];
    for key in api.list(secret::LIST_NOTES, format!("{}/{}/", notes::PREFIX, T::FOLDER).into())? {
        let Some(Secret { value, version, updated }) = api.find(secret::GET_NOTE, key.clone().into())? else {
            continue;
        };
        let foreign = |_| Error::Run(format!("no push has written the note {key}"));
        let note = serde_json::from_str(&value).map_err(foreign)?;
        let time = updated.parse().map_err(|why| Error::Run(format!("the note {key} has no valid time: {why}")))?;
        all.push(Versioned { note, version, time });
    }
    Ok(all)
}

pub fn notes<T: Stored>(api: &Reader) -> Result<Vec<T>> {
    Ok(versioned(api)?.into_iter().map(|stored| stored.note).collect())
}

/// Returns the account's environment if it is not the file's. An account without one has the empty name.
pub fn other_environment(api: &Reader, file: &File) -> Result<Option<String>> {
    if file.environments.is_empty() {
        return Ok(None);
    }
    let name = note_text(api, &notes::environment_key(&file.root.name))?.unwrap_or_default();
    Ok(Some(name).filter(|name| *name != file.environment))
}

pub fn history(api: &Reader) -> Result<History> {
    let Some(list) = note_text(api, history::KEY)? else { return Ok(History::default()) };
    let damaged = |_| {
        Error::Run(format!(
            "the note {} is not a list of releases. Remove it with secret.DeleteNote to start anew",
            history::KEY
        ))
    };
    serde_json::from_str(&list).map(History).map_err(damaged)
}

/// Returns the state before a release, if it is still stored.
pub fn earlier(api: &Reader, release: &Release) -> Result<Option<Earlier>> {
    let mut packed = vec![];
    for key in release.keys() {
        let Some(piece) = note_text(api, &key)? else { return Ok(None) };
        packed.extend(from_base64(piece));
    }
    let unpacked = BufReader::new(GzDecoder::new(&packed[..]));
    let Ok(mut saved) = serde_json::from_reader::<_, Value>(unpacked) else { return Ok(None) };
    if saved.get("format").is_none() {
        api.tools.chain.upgrade_saved_release(&mut saved)?;
    }
    Ok(serde_json::from_value(saved).ok())
}

/// Returns an app's files, or `None` if their copy has been changed or deleted.
pub fn app_files(api: &Reader, app: &str, copy: &ArchiveCopy) -> Result<Option<Files>> {
    let mut packed = vec![];
    for piece in 0..*copy.pieces {
        let Some(FileReply { file }) = api.find(code::READ_COPY, CopyPath::new(app, piece))? else { return Ok(None) };
        packed.extend(if file.encoding == "base64" { from_base64(file.content) } else { file.content.into_bytes() });
    }
    (*copy.digest == digest(&packed)).then(|| archive::unpack(&packed)).transpose()
}

fn from_base64(text: String) -> Vec<u8> {
    serde_json::from_value::<wire::Bytes>(text.into()).unwrap_or_default().0
}

/// Returns a digest of everything that has been pushed into an installation.
pub fn contents(host: &Reader, name: &str) -> Result<String> {
    Ok(digest(notes::<Note>(&host.inside(name))?.into_iter().map(|note| note.seen).collect::<String>()))
}

/// Finds out how an installation gets the `declared` secrets, each of which has a key inside and a key in the host.
pub fn host_secrets(host: &Reader, name: &str, declared: &Map<String>) -> Result<HostSecrets> {
    let given = host.find(package::READ, name.into())?.map(|found| found.installation.secrets).unwrap_or_default();
    let mut secrets = HostSecrets { given, ..HostSecrets::default() };
    if declared.is_empty() {
        return Ok(secrets);
    }
    for (key, original) in declared {
        if key.strip_prefix(HOST_SECRET_PREFIX) == Some(original) {
            secrets.wanted.insert(original.clone());
        } else {
            secrets.copied.insert(key.clone(), original.clone());
        }
    }
    Ok(secrets)
}

/// Returns the keys of the copies of secrets that an installation should no longer have.
pub fn unused_copies(inside: &Reader, copies: &BTreeMap<String, String>) -> Result<Vec<String>> {
    let mut keys = inside.list(secret::LIST, HOST_SECRET_PREFIX.into())?;
    keys.retain(|key| !copies.contains_key(key));
    Ok(keys)
}
