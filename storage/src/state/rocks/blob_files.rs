//! Lists and checks the blob files, in which RocksDB keeps large values.
//!
//! RocksDB handles two cases for tables but not for blob files. It does not notice a missing or truncated blob file
//! when it opens, and it never deletes one that a crash or a full disk left unfinished.

use super::error::classified;
use crate::state::Error;
use rocksdb::{DB, properties};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

const HEADER_BYTES: u64 = 30;
const FOOTER_BYTES: u64 = 32;
/// The first bytes of a footer.
const MAGIC: [u8; 4] = 2_395_959_u32.to_le_bytes();

/// A blob file that is part of the current state.
#[derive(Clone, Copy, Debug)]
pub struct BlobFile {
    /// Newer files have higher numbers.
    pub number: u64,
    /// The size of all records in the file.
    pub bytes: u64,
    /// The size of the records that compaction has found to be deleted or overwritten.
    pub garbage_bytes: u64,
}

/// Returns the blob files of the current state, oldest first. The `rocksdb` crate exposes them only as part of a
/// textual description.
pub fn live(db: &DB) -> Result<Vec<BlobFile>, Error> {
    let unreadable = || Error::Io("RocksDB's list of blob files cannot be read".into());
    let text = db.property_value(properties::SSTABLES).map_err(classified)?.ok_or_else(unreadable)?;
    let parse = |line: &str| {
        let field = |name| line.split(' ').skip_while(|word| *word != name).nth(1)?.parse().ok();
        Some(BlobFile {
            number: field("blob_file_number:")?,
            bytes: field("total_blob_bytes:")?,
            garbage_bytes: field("garbage_blob_bytes:")?,
        })
    };
    let lines = text.lines().filter(|line| line.starts_with("blob_file_number:"));
    lines.map(|line| parse(line).ok_or_else(unreadable)).collect()
}

/// Returns the numbers of all blob files in the directory, or none if it cannot be read.
pub fn on_disk(db: &DB) -> Vec<u64> {
    let entries = fs::read_dir(db.path()).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.strip_suffix(".blob")?.parse().ok()).collect()
}

pub fn path(db: &DB, number: u64) -> PathBuf {
    db.path().join(format!("{number:06}.blob"))
}

/// Checks that each blob file of the current state exists and has its recorded size.
pub fn check(db: &DB) -> Result<(), Error> {
    for file in live(db)? {
        let (path, expected) = (path(db, file.number), HEADER_BYTES + file.bytes + FOOTER_BYTES);
        let problem = match fs::metadata(&path) {
            Ok(found) if found.len() == expected => continue,
            Ok(found) => format!("has {} bytes instead of {expected}", found.len()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => "is missing".into(),
            Err(error) => return Err(Error::Io(format!("reading {}: {error}", path.display()))),
        };
        // A compaction may have deleted the file since it was listed.
        if live(db)?.iter().any(|still| still.number == file.number) {
            return Err(Error::Corrupt(format!("{} {problem}", path.display())));
        }
    }
    Ok(())
}

/// Deletes the blob files that were never finished. A file that cannot be deleted stays until the next call.
pub fn remove_unfinished(db: &DB) {
    // The next three reads must stay in this order. A file that exists at the first, is no longer being written at the
    // second and is not live at the third can never become live.
    let numbers = on_disk(db);
    let Ok(Some(written_from)) = db.property_int_value(properties::MIN_OBSOLETE_SST_NUMBER_TO_KEEP) else { return };
    let Ok(live) = live(db) else { return };
    for number in numbers {
        let is_unused = number < written_from && live.binary_search_by_key(&number, |file| file.number).is_err();
        // A finished file is left to RocksDB, because a running scan may still read it.
        if is_unused && has_footer(db, number).is_ok_and(|has_footer| !has_footer) {
            let _ = fs::remove_file(path(db, number));
        }
    }
}

fn has_footer(db: &DB, number: u64) -> io::Result<bool> {
    let file = File::open(path(db, number))?;
    let (bytes, mut magic) = (file.metadata()?.len(), [0; 4]);
    if bytes >= HEADER_BYTES + FOOTER_BYTES {
        file.read_exact_at(&mut magic, bytes - FOOTER_BYTES)?;
    }
    Ok(magic == MAGIC)
}
