//! Atomic file replacement and durable directory creation. Both survive a power failure.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Replaces `path` with a file that only its owner can read. The content is durable when this returns. After an error
/// the old content is still there, unless only the final sync of the directory failed.
pub fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    write_with(path, |_| Ok(content))
}

/// Like [`write()`], for content that depends on the new file.
pub fn write_with<C: AsRef<[u8]>>(path: &Path, content: impl FnOnce(&File) -> io::Result<C>) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
    let content = content(&file)?;
    file.write_all(content.as_ref())?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    sync_dir(&parent(path))
}

/// Returns the file's content, or `None` if it does not exist. Invalid UTF-8 becomes replacement characters.
pub fn read(path: &Path) -> io::Result<Option<String>> {
    match fs::read(path) {
        Ok(content) => Ok(Some(String::from_utf8_lossy(&content).into_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Creates `dir` and any missing parents, accessible only to their owner. Each new directory entry is synced.
pub fn make_dir(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    let above = parent(dir);
    make_dir(&above)?;
    match DirBuilder::new().mode(0o700).create(dir) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists && dir.is_dir() => {}
        other => other?,
    }
    sync_dir(&above)
}

pub fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

fn parent(path: &Path) -> PathBuf {
    match path.parent() {
        Some(above) if !above.as_os_str().is_empty() => above.into(),
        _ => ".".into(),
    }
}
