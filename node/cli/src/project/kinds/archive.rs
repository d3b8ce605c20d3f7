//! The archive of an app's folder, and the copy of it that a push keeps. `app` cannot return an app's files, so a pull
//! reads that copy.

use super::Files;
use crate::failure::Failure;
use crate::function::text;
use crate::project::Result;
use crate::project::api::Api;
use crate::project::notes::{PREFIX, digest};
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use sdk::blob::PIECE_BYTES;
use serde_json::{Value, json};
use std::io::{self, Read};
use std::path::Path;

/// The folder that holds all files of an archive.
const TOP: &str = "app";
/// The folders that a node may choose to serve if `app.toml` names none.
const SITE_FOLDERS: [&str; 5] = ["", "dist", "build", "out", "public"];
/// The module that gives a page its client. `CONFIG` stands for the content of `commons.json`.
const MODULE: &str = include_str!("commons.js.txt");

pub fn unpack(archive: &[u8]) -> Result<Files> {
    let read = |file: io::Result<tar::Entry<_>>| {
        let (mut file, mut content) = (file?, vec![]);
        file.read_to_end(&mut content)?;
        Ok((file.path()?.components().skip(1).collect(), content))
    };
    tar::Archive::new(GzDecoder::new(archive)).entries().and_then(|files| files.map(read).collect()).map_err(failure)
}

/// The same files give the same archive on every machine.
pub fn pack(files: &Files) -> Result<Vec<u8>> {
    let mut builder = tar::Builder::new(GzEncoder::new(vec![], Compression::fast()));
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        builder.append_data(&mut header, Path::new(TOP).join(path), &**content).map_err(failure)?;
    }
    builder.into_inner().and_then(GzEncoder::finish).map_err(failure)
}

fn failure(why: io::Error) -> Failure {
    Failure::Run(format!("folder: {why}"))
}

/// Parses `app.toml`. An invalid file gives an empty table; the push reports the error when it rehearses the
/// deployment.
pub fn manifest(content: &[u8]) -> toml::Table {
    toml::from_slice(&wire::text_file::to_utf8(content)).unwrap_or_default()
}

/// Returns the archive with `commons.js` and `commons.json` in the site.
pub fn with_client(archive: &[u8], config: &str) -> Result<Vec<u8>> {
    let mut files = unpack(archive)?;
    let manifest = files.get(Path::new("app.toml")).map(|content| manifest(content)).unwrap_or_default();
    let folders = match manifest.get("static").and_then(toml::Value::as_str) {
        Some(folder) => vec![folder.trim_start_matches("./").trim_matches('/')],
        None => SITE_FOLDERS.into_iter().filter(|at| files.contains_key(&Path::new(at).join("index.html"))).collect(),
    };
    for folder in folders.into_iter().map(|folder| Path::new(if folder == "." { "" } else { folder })) {
        files.insert(folder.join("commons.js"), MODULE.replace("CONFIG", config).into());
        files.insert(folder.join("commons.json"), format!("{config}\n").into());
    }
    pack(&files)
}

/// Returns the project and path of the private file that stores one piece of the archive's copy. With an empty `piece`,
/// the path covers all pieces.
fn address(app: &str, piece: impl std::fmt::Display) -> Value {
    json!({ "project": PREFIX, "path": format!("/apps/{app}/{piece}") })
}

/// Stores a copy of an app's archive for `commons pull`, and returns what [`read_copy`] needs to read it.
pub fn keep_copy(api: &Api, app: &str, archive: &[u8]) -> Result<Value> {
    delete_copy(api, app)?;
    for (number, piece) in archive.chunks(PIECE_BYTES).enumerate() {
        let mut request = address(app, number);
        (request["content"], request["last"]) = (json!(wire::Bytes(piece.into())), true.into());
        api.call("file.Upload", request)?;
    }
    Ok(json!({ "pieces": archive.len().div_ceil(PIECE_BYTES), "digest": digest(archive) }))
}

pub fn delete_copy(api: &Api, app: &str) -> Result<()> {
    api.find("file.Delete", address(app, "")).map(drop)
}

/// Returns the app's files from the copy that [`keep_copy`] stored, or `None` if the copy has been changed or deleted.
pub fn read_copy(api: &Api, app: &str, kept: &Value) -> Result<Option<Files>> {
    let mut archive = vec![];
    for number in 0..kept["pieces"].as_u64().unwrap_or_default() {
        let Some(mut reply) = api.find("file.Read", address(app, number))? else { return Ok(None) };
        archive.extend(match reply["file"]["encoding"] == "base64" {
            true => serde_json::from_value::<wire::Bytes>(reply["file"]["content"].take()).unwrap_or_default().0,
            false => text(&reply["file"], "content").into_bytes(),
        });
    }
    (kept["digest"] == digest(&archive)).then(|| unpack(&archive)).transpose()
}
