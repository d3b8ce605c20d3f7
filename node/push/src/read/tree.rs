//! The files that belong to a package. Nothing else in its folder is ever read.

use crate::error::{Error, Result};
use crate::model::archive::Files;
use crate::model::notes::digest;
use std::path::{Component, Path, PathBuf};

const FILES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 256 << 20;

/// Returns whether a path inside a package is left out. Hidden files such as `.env` often hold the author's secrets.
pub fn is_ignored(path: &Path) -> bool {
    path.iter().any(|name| name == "node_modules" || name.as_encoded_bytes().starts_with(b"."))
        || ["target", "commons-dev"].iter().any(|folder| path.starts_with(folder))
}

/// Returns a path without its `.` parts, unless it could leave the folder that it is relative to.
pub fn inside(path: &str) -> Option<PathBuf> {
    let parts = Path::new(path).components().filter(|part| *part != Component::CurDir);
    parts.map(|part| matches!(part, Component::Normal(_)).then_some(part)).collect()
}

pub fn check_size(files: usize, bytes: u64) -> Result<()> {
    if files <= FILES_MAX && bytes <= BYTES_MAX {
        return Ok(());
    }
    Err(Error::Usage(format!("a package may have at most {FILES_MAX} files and {} MiB", BYTES_MAX >> 20)))
}

/// Returns whether a file is only for people to read. If it is a symlink, it is left out instead of being refused. A link
/// is never followed, because it could lead to any file of the installer.
pub fn is_document(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    match name.rsplit_once('.') {
        Some((_, extension)) => ["md", "markdown", "rst", "adoc", "txt"].contains(&extension),
        None => ["readme", "license", "licence", "copying", "notice"].iter().any(|start| name.starts_with(start)),
    }
}

pub fn irregular(path: &Path) -> Error {
    Error::Usage(format!("{}: a package may hold only plain files, and no symlinks or submodules", path.display()))
}

/// Reads the package in `folder`.
pub fn read(folder: &Path) -> Result<Files> {
    read_and_report(folder, |_| {})
}

/// Like [`read`], and passes each [document](is_document) that it leaves out to `on_link`.
pub fn read_and_report(folder: &Path, on_link: fn(&Path)) -> Result<Files> {
    let (mut files, mut bytes, mut folders) = (Files::new(), 0, vec![PathBuf::new()]);
    let failed = |path: &Path, why: std::io::Error| Error::Usage(format!("{}: {why}", folder.join(path).display()));
    while let Some(parent) = folders.pop() {
        for found in Path::new(".").join(folder).join(&parent).read_dir().map_err(|why| failed(&parent, why))? {
            let found = found.map_err(|why| failed(&parent, why))?;
            let path = parent.join(found.file_name());
            if is_ignored(&path) {
                continue;
            }
            // This does not follow a link.
            let metadata = found.metadata().map_err(|why| failed(&path, why))?;
            if metadata.is_dir() {
                folders.push(path);
            } else if metadata.is_file() {
                bytes += metadata.len();
                check_size(files.len() + 1, bytes)?;
                let content = std::fs::read(found.path()).map_err(|why| failed(&path, why))?;
                files.insert(path, content);
            } else if metadata.is_symlink() && is_document(&path) {
                on_link(&path);
            } else {
                return Err(irregular(&folder.join(path)));
            }
        }
    }
    Ok(files)
}

pub fn write(folder: &Path, files: &Files) -> Result<()> {
    files.iter().try_for_each(|(path, content)| {
        let path = folder.join(path);
        let written =
            std::fs::create_dir_all(path.parent().unwrap_or(folder)).and_then(|()| std::fs::write(&path, content));
        written.map_err(|why| Error::Run(format!("{}: {why}", path.display())))
    })
}

/// Hashes a file so that the line endings of a checkout make no difference.
pub fn fingerprint(content: &[u8]) -> String {
    std::str::from_utf8(content).map_or_else(|_| digest(content), |text| digest(text.replace("\r\n", "\n")))
}
