//! Checks that run before RocksDB opens a directory. They are needed because RocksDB creates a new database where one
//! is missing.

use crate::state::Error;
use rustix::fs::{FallocateFlags, fallocate};
use std::fs;
use std::path::{Path, PathBuf};

/// The version of RocksDB in this binary. A test compares it with the version that RocksDB writes.
pub(super) const VERSION: Version = Version(11, 8, 1);

/// The size of the ballast file, which reserves disk space for opening the database. It is enough for a manifest of a
/// few thousand tables.
const BALLAST_BYTES: u64 = 1 << 20;

/// Whether the directory is allowed to have no database yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The node's first start has never completed, so a missing database is created.
    MayCreate,
    /// The engine existed before, so its absence means lost data.
    MustExist,
}

/// Why the engine was not opened. The directory is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(
        "{folder} was last written by RocksDB {theirs}, this binary has {ours} and may misread it: start the newer binary again"
    )]
    Newer { folder: PathBuf, theirs: Version, ours: Version },
    #[error("{folder} has lost its state: {missing}")]
    Lost { folder: PathBuf, missing: String },
    #[error("{folder} belongs to another program: {sign}. Point --data at a separate directory; nothing was changed")]
    Foreign { folder: PathBuf, sign: String },
    #[error(transparent)]
    Engine(#[from] Error),
}

/// A version of RocksDB.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(pub u32, pub u32, pub u32);

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}

pub fn check(folder: &Path, presence: Presence) -> Result<(), OpenError> {
    let names = names(folder)?;
    let lost = |missing: String| Err(OpenError::Lost { folder: folder.into(), missing });
    if !names.iter().any(|name| name == "CURRENT") {
        // RocksDB would open database files without `CURRENT`, which names the manifest, as an empty database.
        let remains = names
            .iter()
            .find(|name| name.ends_with(".sst") || name.ends_with(".blob") || name.starts_with("MANIFEST-"));
        return match (remains, presence) {
            (Some(remains), _) => lost(format!("{remains} exists, but the file CURRENT is missing")),
            (None, Presence::MustExist) => lost("there is no database in it".into()),
            (None, Presence::MayCreate) => Ok(()),
        };
    }
    // The options files are numbered. A crash during the very first open leaves none.
    let Some(newest) = names.iter().filter_map(|name| Some((number(name)?, name))).max() else { return Ok(()) };
    let written = fs::read_to_string(folder.join(newest.1)).map_err(|error| read_error(folder, &error))?;
    let Some(theirs) = written.lines().find_map(version) else { return lost(format!("{} names no version", newest.1)) };
    // A patch release never changes what is on disk.
    if (theirs.0, theirs.1) > (VERSION.0, VERSION.1) {
        return Err(OpenError::Newer { folder: folder.into(), theirs, ours: VERSION });
    }
    let foreign = written.lines().map(str::trim).find(|line| {
        (line.starts_with("[CFOptions ") && *line != "[CFOptions \"default\"]")
            || (line.starts_with("comparator=") && *line != "comparator=leveldb.BytewiseComparator")
            || (line.starts_with("merge_operator=") && *line != "merge_operator=nullptr")
    });
    match foreign {
        Some(sign) => Err(OpenError::Foreign { folder: folder.into(), sign: format!("{} says {sign}", newest.1) }),
        None => Ok(()),
    }
}

/// Opens the database even if a compaction has filled the disk completely. RocksDB deletes the compaction's leftovers
/// while it opens, but only after writing a new manifest, and it still fails if its options file did not fit. The file
/// `ballast` therefore reserves space for the manifest and the options file, and a failed open is tried once more.
pub fn with_ballast<T>(folder: &Path, open: impl Fn() -> Result<T, Error>) -> Result<T, Error> {
    let ballast = folder.join("ballast");
    // Errors are ignored, because opening is then as likely to succeed as it would be without a ballast file.
    let _ = fs::remove_file(&ballast);
    let opened = open().or_else(|error| if error.is_fatal() { Err(error) } else { open() });
    let _ = fs::File::create(&ballast).map(|file| fallocate(file, FallocateFlags::empty(), 0, BALLAST_BYTES));
    opened
}

/// Returns the file names in the directory, or an empty list if it does not exist.
fn names(folder: &Path) -> Result<Vec<String>, OpenError> {
    match fs::read_dir(folder) {
        Ok(entries) => entries
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect::<Result<_, _>>()
            .map_err(|error: std::io::Error| read_error(folder, &error)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(read_error(folder, &error)),
    }
}

fn read_error(folder: &Path, error: &std::io::Error) -> OpenError {
    OpenError::Engine(Error::Io(format!("reading {}: {error}", folder.display())))
}

fn number(name: &str) -> Option<u64> {
    name.strip_prefix("OPTIONS-")?.parse().ok()
}

fn version(line: &str) -> Option<Version> {
    let mut parts = line.trim().strip_prefix("rocksdb_version=")?.split('.').map(|part| part.parse().ok());
    Some(Version(parts.next()??, parts.next()??, parts.next()??))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::rocks::fixture::temp_dir;
    use std::cell::RefCell;

    #[test]
    fn opening_releases_the_ballast_and_retries_only_on_a_full_disk() {
        let folder = temp_dir();
        let ballast = || fs::metadata(folder.path().join("ballast")).map(|file| file.len()).ok();
        let opened = |ends: &[Result<u8, Error>]| {
            let ends = RefCell::new(ends.iter().cloned());
            with_ballast(folder.path(), || {
                assert_eq!(ballast(), None);
                ends.borrow_mut().next().expect("the open was retried too often")
            })
        };
        let (full, broken) = (Err(Error::Full("options".into())), Err(Error::Io("options".into())));
        assert_eq!(opened(&[Ok(1)]), Ok(1));
        assert_eq!(opened(&[full.clone(), Ok(2)]), Ok(2));
        assert_eq!(opened(&[full.clone(), full.clone()]), full);
        assert_eq!(opened(&[broken.clone(), Ok(2)]), broken);
        assert_eq!(ballast(), Some(BALLAST_BYTES));
    }
}
