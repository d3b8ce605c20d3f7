//! This module writes and reads the directory that holds an export.
//!
//! | file | content |
//! |---|---|
//! | `manifest.json` | The format, and each service's data key and the SHA-256 of its rows. It is written last. |
//! | `SERVICE/rows.jsonl.gz` | One row per line. `key` and `value` are for people; an import reads `raw_key` and `raw`. |
//! | `SERVICE/blobs/N` | Uploaded content, unchanged. Rows refer to its pieces and hold the SHA-256 of each. |
//! | `installations/ID/SERVICE/` | The same for each service of an installed package. |
//!
//! The rows of [indexes](super::indexes) are left out. Up to version 3 they were included, and the rows were in the
//! uncompressed file `rows.jsonl`.

use super::installations::Installations;
use super::page_tokens::PageTokens;
use actors::system::account_data::Portable;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use node_command::failure::Failure;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use wire::{Bytes, Format, Rfc3339};

/// The version of the manifest that is written. Versions 1 and 2 have no installations.
const VERSION: u32 = 4;
const MANIFEST: &str = "manifest.json";
const ROWS: &str = "rows.jsonl.gz";
const UNCOMPRESSED_ROWS: &str = "rows.jsonl";
const BLOBS: &str = "blobs";
const INSTALLATIONS: &str = "installations";
/// Higher levels cost more time than the rest of an export, and save little.
const COMPRESSION: Compression = Compression::new(2);
const BUFFER_BYTES: usize = 64 << 10;

#[derive(Serialize, Deserialize)]
pub struct Manifest {
    pub version: u32,
    /// The format that was active in the cluster. The first release did not record it.
    #[serde(default = "first_release")]
    pub format: Format,
    pub account: String,
    pub services: Vec<Exported>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub installations: Installations,
    /// Whether the export suspended the account. Releases before 0.1.3 did not record it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub suspended: bool,
    /// Releases before 0.1.4 did not record this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page_tokens: Option<PageTokens>,
    /// The cluster's time when the export began to read. Releases before 0.1.4 did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Rfc3339>,
    /// The id of that cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
}

/// The manifest's entry for one service.
#[derive(Serialize, Deserialize)]
pub struct Exported {
    pub service: String,
    /// The id of the installation that has these rows. It is empty for the account's own.
    #[serde(default, skip_serializing_if = "is_default")]
    pub installation: String,
    /// The number of rows, not counting stored replies.
    pub rows: u64,
    /// The checksum of the file of rows.
    pub sha256: String,
    #[serde(default)]
    pub is_compressed: bool,
    /// Whether the import must [rebuild](super::indexes) the indexes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lacks_indexes: bool,
    /// Whether all its rows are from one point in time.
    pub consistent: bool,
    pub key: Bytes,
    /// Without this checksum, a damaged key would go unnoticed until the first secret is read.
    pub key_sha256: String,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Line {
    table: String,
    entity: String,
    #[serde(skip_serializing_if = "is_default")]
    shared: bool,
    #[serde(skip_serializing_if = "is_default")]
    due_ns: i64,
    version: u8,
    #[serde(skip_serializing_if = "is_default")]
    raw_key: Bytes,
    #[serde(skip_serializing_if = "is_default")]
    raw: Bytes,
    #[serde(skip_serializing_if = "Option::is_none")]
    piece: Option<Piece>,
}

#[derive(Serialize, Deserialize)]
struct Piece {
    blob: u64,
    at: u64,
    bytes: usize,
    sha256: String,
}

fn first_release() -> Format {
    // tidy: format because an export of that release is still read
    Format::V3
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

pub fn sha256(bytes: &[u8]) -> String {
    sdk::hex(&Sha256::digest(bytes))
}

/// Returns a function that adds the path to an I/O error.
pub fn at(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |why| Failure::Run(format!("{}: {why}", path.display()))
}

impl Manifest {
    pub fn new(account: String, format: Format, services: Vec<Exported>, installations: Installations) -> Manifest {
        Manifest {
            version: VERSION,
            format,
            account,
            services,
            installations,
            suspended: false,
            page_tokens: None,
            time: None,
            cluster: None,
        }
    }

    pub fn has_rows(&self, service: &str) -> bool {
        self.services.iter().any(|of| of.service == service && of.rows > 0)
    }

    /// Refuses an export whose rows a cluster might misread. `active` is the format that the cluster uses.
    pub fn check_format(&self, active: Format) -> Result<(), Failure> {
        if self.format <= active {
            return Ok(());
        }
        Err(Failure::Run(format!(
            "this export is in format {}, but the cluster uses format {}: upgrade every node, then import it again",
            self.format.0, active.0
        )))
    }

    /// Writes the manifest and syncs it to disk, because the account may be erased next.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        let parents = self.installations.keys().map(|id| dir.join(INSTALLATIONS).join(id));
        for parent in parents.chain([dir.join(INSTALLATIONS)]).filter(|parent| parent.exists()) {
            File::open(parent)?.sync_all()?;
        }
        fs::write(dir.join(MANIFEST), serde_json::to_vec_pretty(self)?)?;
        [dir.join(MANIFEST), dir.into(), dir.join("..")].iter().try_for_each(|path| File::open(path)?.sync_all())
    }

    pub fn read(dir: &Path) -> Result<Manifest, Failure> {
        let path = dir.join(MANIFEST);
        let bad = |why: String| Failure::Run(format!("{}: {why}", path.display()));
        let text = fs::read(&path).map_err(|why| bad(format!("{why}: this directory is not a complete export")))?;
        let manifest: Manifest = serde_json::from_slice(&text).map_err(|why| bad(why.to_string()))?;
        if !(1..=VERSION).contains(&manifest.version) {
            return Err(bad(format!("it has version {}; this program reads up to {VERSION}", manifest.version)));
        }
        match manifest.services.iter().find(|of| sha256(&of.key.0) != of.key_sha256) {
            Some(of) => Err(bad(format!("the key of {} does not match its checksum", of.service))),
            None => Ok(manifest),
        }
    }
}

/// Returns a service's directory. The names come from a node or a file, so they are checked against path traversal.
pub fn of_service(dir: &Path, installation: &str, service: &str) -> Result<PathBuf, Failure> {
    let is_valid = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    match installation {
        _ if !is_valid(service) => Err(Failure::Run(format!("{service:?} is not a valid service name"))),
        "" => Ok(dir.join(service)),
        id if is_valid(id) => Ok(dir.join(INSTALLATIONS).join(id).join(service)),
        id => Err(Failure::Run(format!("{id:?} is not a valid id of an installation"))),
    }
}

/// Writes the export directory of one service.
pub struct Writer {
    dir: PathBuf,
    lines: BufWriter<GzEncoder<File>>,
    blobs: u64,
    /// The blob file that was written last, and its length.
    blob: Option<(File, u64)>,
}

impl Writer {
    pub fn create(dir: &Path) -> io::Result<Writer> {
        fs::create_dir_all(dir)?;
        let lines = BufWriter::with_capacity(BUFFER_BYTES, GzEncoder::new(File::create(dir.join(ROWS))?, COMPRESSION));
        Ok(Writer { dir: dir.into(), lines, blobs: 0, blob: None })
    }

    pub fn push(&mut self, row: Portable) -> io::Result<()> {
        let piece = row.piece.then(|| self.piece(&row)).transpose()?;
        let Portable { table, entity, shared, due_ns, version, key: raw_key, content, .. } = row;
        let raw = if row.piece { Bytes::default() } else { content };
        let mut line = serde_json::to_string(&Line { table, entity, shared, due_ns, version, raw_key, raw, piece })?;
        // Insert the JSON as text, because parsing it would round numbers beyond 64 bits.
        for (name, json) in [("key", row.key_json), ("value", row.value_json)] {
            if !json.is_empty() {
                line.insert_str(line.len() - 1, &format!(",\"{name}\":{json}"));
            }
        }
        line.push('\n');
        self.lines.write_all(line.as_bytes())
    }

    /// Writes one piece of a blob. The pieces arrive in order, starting with number 0.
    fn piece(&mut self, row: &Portable) -> io::Result<Piece> {
        let (mut file, at) = match self.blob.take().filter(|_| !row.key.0.ends_with(&[0; 4])) {
            Some(begun) => begun,
            None => {
                self.blobs += 1;
                fs::create_dir_all(self.dir.join(BLOBS))?;
                (File::create(blob(&self.dir, self.blobs))?, 0)
            }
        };
        let content = &row.content.0;
        file.write_all(content)?;
        self.blob = Some((file, at + content.len() as u64));
        Ok(Piece { blob: self.blobs, at, bytes: content.len(), sha256: sha256(content) })
    }

    /// Syncs everything to disk, and returns the checksum of the rows.
    pub fn finish(self) -> io::Result<String> {
        self.lines.into_inner()?.finish()?.sync_all()?;
        let blobs = (1..=self.blobs).map(|n| blob(&self.dir, n)).chain(self.blob.map(|_| self.dir.join(BLOBS)));
        blobs.chain([self.dir.clone()]).try_for_each(|path| File::open(path)?.sync_all())?;
        file_sha256(&self.dir.join(ROWS))
    }
}

fn file_sha256(path: &Path) -> io::Result<String> {
    let mut sum = Sha256::new();
    io::copy(&mut File::open(path)?, &mut sum)?;
    Ok(sdk::hex(&sum.finalize()))
}

/// Reads the rows of the `wanted` tables from a service's directory. No row is returned before its checksum has been
/// verified.
pub fn read(
    dir: &Path,
    of: &Exported,
    wanted: fn(&str) -> bool,
) -> io::Result<impl Iterator<Item = io::Result<Portable>>> {
    let name = if of.is_compressed { ROWS } else { UNCOMPRESSED_ROWS };
    if file_sha256(&dir.join(name))? != of.sha256 {
        return Err(io::Error::other(format!("{name} does not match its checksum")));
    }
    let file = File::open(dir.join(name))?;
    let lines: Box<dyn Read + Send> = if of.is_compressed { Box::new(GzDecoder::new(file)) } else { Box::new(file) };
    let row = move |text: io::Result<String>| {
        let Line { table, entity, shared, due_ns, version, raw_key: key, raw, piece } = serde_json::from_str(&text?)?;
        if !wanted(&table) {
            return Ok(None);
        }
        let (content, piece) = (piece.as_ref().map_or(Ok(raw), |piece| piece.read(dir))?, piece.is_some());
        Ok(Some(Portable { table, entity, key, shared, version, due_ns, content, piece, ..Portable::default() }))
    };
    Ok(BufReader::with_capacity(BUFFER_BYTES, lines).lines().map(row).filter_map(Result::transpose))
}

impl Piece {
    fn read(&self, dir: &Path) -> io::Result<Bytes> {
        let bad = |why: String| io::Error::other(format!("{BLOBS}/{} {why}", self.blob));
        let mut content = vec![0; self.bytes.min(sdk::blob::PIECE_BYTES)];
        let read = File::open(blob(dir, self.blob)).and_then(|file| file.read_exact_at(&mut content, self.at));
        read.map_err(|why| bad(format!("cannot be read: {why}")))?;
        if sha256(&content) == self.sha256 {
            Ok(Bytes(content))
        } else {
            Err(bad("does not match its checksum".into()))
        }
    }
}

fn blob(dir: &Path, n: u64) -> PathBuf {
    dir.join(BLOBS).join(n.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_export_that_names_no_format_is_of_the_first_release() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(MANIFEST), r#"{"version":1,"account":"acme","services":[]}"#).unwrap();
        let manifest = Manifest::read(dir.path()).unwrap();
        assert_eq!(manifest.format, Format::V3);
        assert!(manifest.check_format(Format::V8).is_ok());
    }

    #[test]
    fn importing_an_export_requires_its_format_to_be_active_in_the_cluster() {
        let dir = tempfile::tempdir().unwrap();
        Manifest::new("acme".into(), Format(9), vec![], Installations::new()).write(dir.path()).unwrap();
        let manifest = Manifest::read(dir.path()).unwrap();
        assert!(manifest.check_format(Format::V8).is_err() && manifest.check_format(Format(9)).is_ok());
    }
}
