//! Unpacks tar archives under limits.

use flate2::read::MultiGzDecoder;
use guest::site::{BAD_ARCHIVE, BYTES_MAX, FILES_MAX, PATH_BYTES_MAX};
use sdk::memory::{Kind, WorkMemory};
use sdk::{Cx, Error, Result};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::io::{self, Read};
use tar::EntryType;

/// The most bytes of the tar stream, which also holds headers, padding and folders.
const STREAM_BYTES_MAX: u64 = BYTES_MAX + FILES_MAX as u64 * 4096;

/// The contents of files by their paths, which have no leading slash.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Unpacks an archive in the node's CPU pool, and passes the files to `then` there.
pub async fn unpack_with<T: Send + 'static>(
    cx: &Cx,
    archive: Vec<u8>,
    then: impl FnOnce(Files) -> Result<T> + Send + 'static,
) -> Result<T> {
    let memory = WorkMemory::of(cx);
    let input = memory.hold_fetched(cx, archive.len() as u64).await?;
    let unpacked = memory.wait(cx, Kind::Computation, STREAM_BYTES_MAX.min(memory.work_bytes())).await?;
    cx.compute(move || {
        let _reserved = (input, unpacked);
        let files = unpack(&archive)?;
        drop(archive);
        then(files)
    })
    .await?
}

/// Returns the files of a tar archive, which may be compressed with gzip.
pub fn unpack(archive: &[u8]) -> Result<Files> {
    let stream: Box<dyn Read + '_> = match archive {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(archive)),
        _ if archive.get(257..262) == Some(b"ustar") => Box::new(archive),
        _ => return Err(BAD_ARCHIVE.because("the archive is neither .tar nor .tar.gz")),
    };
    // The limit also bounds long names and extended headers, which the tar crate reads whole.
    let mut stream = stream.take(STREAM_BYTES_MAX);
    let files = read_entries(&mut stream);
    // Read the rest of the stream, because gzip verifies its checksum only at the end.
    let files = files.and_then(|files| io::copy(&mut stream, &mut io::sink()).map(|_| files).map_err(damaged));
    if stream.limit() == 0 { Err(too_large()) } else { files }
}

fn read_entries(stream: impl Read) -> Result<Files> {
    let (mut archive, mut files, mut bytes) = (tar::Archive::new(stream), Files::new(), 0u64);
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let kind = entry.header().entry_type();
        // The output of `git archive` starts with a global header, which holds the commit's id.
        if kind == EntryType::XGlobalHeader {
            continue;
        }
        let path = entry_path(&entry.path_bytes())?;
        let refused = |why: &str| Err(BAD_ARCHIVE.because(format!("the archive's entry {path:?} {why}")));
        match kind {
            EntryType::Directory => continue,
            EntryType::Symlink | EntryType::Link => return refused("is a link, and links are not supported"),
            EntryType::Regular if files.contains_key(&path) => return refused("appears twice"),
            EntryType::Regular if !path.is_empty() => {}
            _ => return refused("is neither a file nor a folder"),
        }
        if files.len() == FILES_MAX {
            return Err(BAD_ARCHIVE.because(format!("the archive has more than {FILES_MAX} files")));
        }
        bytes = bytes.saturating_add(entry.size());
        if bytes > BYTES_MAX {
            return Err(too_large());
        }
        let mut content = vec![0; entry.size() as usize];
        entry.read_exact(&mut content).map_err(damaged)?;
        files.insert(path, content);
    }
    Ok(files)
}

fn entry_path(raw: &[u8]) -> Result<String> {
    let path = str::from_utf8(raw).ok().filter(|path| path.len() <= PATH_BYTES_MAX).ok_or_else(|| {
        BAD_ARCHIVE.because(format!("a path in the archive is not UTF-8, or has more than {PATH_BYTES_MAX} bytes"))
    })?;
    let inside = relative(path).filter(|_| !path.starts_with('/'));
    inside.ok_or_else(|| BAD_ARCHIVE.because(format!("the archive's entry {path:?} is not a path inside the archive")))
}

/// Removes empty and `.` segments from a path. Returns `None` if it has `..` or a control character.
pub fn relative(path: &str) -> Option<String> {
    let segments: Vec<&str> = path.split('/').filter(|segment| !matches!(*segment, "" | ".")).collect();
    let is_bad = path.split(['/', '\\']).any(|segment| segment == "..") || path.contains(char::is_control);
    (!is_bad).then(|| segments.join("/"))
}

/// Returns the files below a folder, with paths relative to it. An empty `folder` is the root.
pub fn below(files: Files, folder: &str) -> Files {
    let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
    files.into_iter().filter_map(|(path, content)| Some((path.strip_prefix(&prefix)?.into(), content))).collect()
}

/// Removes the folder that holds all files, if there is one. Git hosts name it after the repository and the commit.
pub fn without_top_folder(files: Files) -> Files {
    let top = |path: &String| path.split_once('/').map(|(top, _)| top.to_string());
    match files.keys().next().and_then(top) {
        Some(first) if files.keys().all(|path| top(path).as_ref() == Some(&first)) => below(files, &first),
        _ => files,
    }
}

/// Removes and parses the TOML file `name`, if it exists.
pub fn take_manifest<T: DeserializeOwned>(files: &mut Files, name: &str) -> Result<Option<T>> {
    let Some(content) = files.remove(name) else { return Ok(None) };
    let text = charset::read_from(&content[..]).map_err(|why| BAD_ARCHIVE.because(format!("{name}: {why}")))?;
    let parsed = toml::from_str(&text);
    parsed.map(Some).map_err(|why| BAD_ARCHIVE.because(format!("{name}: {:.500}", why.message())))
}

fn too_large() -> Error {
    BAD_ARCHIVE.because(format!("the archive holds more than {} MiB", BYTES_MAX >> 20))
}

fn damaged(why: io::Error) -> Error {
    BAD_ARCHIVE.because(format!("the archive is damaged: {:.200}", why.to_string()))
}
