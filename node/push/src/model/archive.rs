//! The archive of an app's folder.

use crate::document::Field;
use crate::error::{Error, Result};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The folder that holds all files of an archive.
const TOP: &str = "app";
/// The folders that a node may choose to serve if `app.toml` names none.
const SITE_FOLDERS: [&str; 5] = ["", "dist", "build", "out", "public"];
/// The module that gives a page its client. `CONFIG` stands for the content of `commons.json`, and `OPTIONS`
/// for its release. An import finds the token by the text before `CONFIG`, which must therefore not change.
const MODULE: &str = include_str!("commons.js.txt");

/// The contents of files, by their relative paths.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// What a push needs to know of `app.toml`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Manifest {
    #[serde(rename = "static")]
    pub site: Field<String>,
    pub module: Field<String>,
}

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

fn failure(why: io::Error) -> Error {
    Error::Run(format!("folder: {why}"))
}

/// Parses `app.toml`. An invalid file gives an empty manifest; the push reports the error when it rehearses the
/// deployment.
pub fn manifest(content: &[u8]) -> Manifest {
    toml::from_str(&charset::decode(content, None)).unwrap_or_default()
}

fn manifest_in(files: &Files) -> Manifest {
    files.get(Path::new("app.toml")).map(|content| manifest(content)).unwrap_or_default()
}

/// Returns whether an archive has anything but a static site.
pub fn may_have_module(archive: &[u8]) -> bool {
    let files = unpack(archive).unwrap_or_default();
    let manifest = manifest_in(&files);
    manifest.module.is_given() || !(manifest.site.is_given() || files.contains_key(Path::new("index.html")))
}

/// Returns the archive with `commons.js` and `commons.json` in the site.
pub fn with_client(archive: &[u8], config: &str, options: &str) -> Result<Vec<u8>> {
    let module = MODULE.replacen("OPTIONS", options, 1).replacen("CONFIG", config, 1);
    let mut files = unpack(archive)?;
    let manifest = manifest_in(&files);
    let folders = match manifest.site.typed() {
        Some(folder) => vec![folder.trim_start_matches("./").trim_matches('/')],
        None => SITE_FOLDERS.into_iter().filter(|at| files.contains_key(&Path::new(at).join("index.html"))).collect(),
    };
    for folder in folders.into_iter().map(|folder| Path::new(if folder == "." { "" } else { folder })) {
        files.insert(folder.join("commons.js"), module.clone().into());
        files.insert(folder.join("commons.json"), format!("{config}\n").into());
    }
    pack(&files)
}
