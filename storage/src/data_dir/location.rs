//! The `location` file, by which a node notices that its data directory is a copy (P44).
//!
//! The file describes itself, with values that no copy keeps: its inode number, its creation time, and the hardware id of
//! the machine. A value that the system does not provide is left out.
//!
//! ```text
//! inode 1835042
//! created 1799168072118420311
//! machine 4c4c4544-0051-3410-8052-b4c04f4b4e32
//! ```
//!
//! A new file is written at every start, so that an older one differs even if it is copied over the present one. An
//! operator empties the file to vouch for a directory.

use super::{DataDirError, atomic};
use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::UNIX_EPOCH;

/// The file's name in the data directory.
pub const FILE: &str = "location";
/// Usually only root may read this.
const MACHINE_ID: &str = "/sys/class/dmi/id/product_uuid";

/// What the record says about a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// It is the directory that was last recorded.
    Original,
    Copy,
    /// It has no record, because earlier releases wrote none. It may therefore be a copy.
    Unknown,
}

impl Provenance {
    /// Whether the directory may lack something that its node has acknowledged.
    pub fn may_be_old(self) -> bool {
        self != Provenance::Original
    }
}

/// Compares the directory with its record.
pub fn provenance(dir: &Path) -> Result<Provenance, DataDirError> {
    let path = dir.join(FILE);
    let unusable = |error| DataDirError::unusable(dir, "reading its location", error);
    let Some(text) = atomic::read(&path).map_err(unusable)? else { return Ok(Provenance::Unknown) };
    if text.trim().is_empty() {
        return Ok(Provenance::Original);
    }
    let present = describe(&fs::metadata(&path).map_err(unusable)?);
    let recorded: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.split_once(' ')).collect();
    let differs = present.iter().any(|(name, now)| recorded.get(name).is_some_and(|value| value != now));
    Ok(if differs || !recorded.contains_key("inode") { Provenance::Copy } else { Provenance::Original })
}

/// Durably records that the directory holds its node's newest data.
pub fn record(dir: &Path) -> Result<(), DataDirError> {
    let content = |file: &fs::File| -> io::Result<Vec<u8>> {
        let lines = describe(&file.metadata()?).into_iter().map(|(name, value)| format!("{name} {value}\n"));
        Ok(lines.collect::<String>().into_bytes())
    };
    atomic::write_with(&dir.join(FILE), content)
        .map_err(|error| DataDirError::unusable(dir, "recording its location", error))
}

/// Removes the record, because the node that it has described is gone.
pub(super) fn forget(dir: &Path) -> Result<(), DataDirError> {
    match fs::remove_file(dir.join(FILE)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(DataDirError::unusable(dir, "removing its location", error))
        }
        _ => Ok(()),
    }
}

fn describe(file: &Metadata) -> BTreeMap<&'static str, String> {
    let created = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let values = [
        ("inode", Some(file.ino().to_string())),
        ("created", created.map(|since| since.as_nanos().to_string())),
        ("machine", fs::read_to_string(MACHINE_ID).ok().map(|id| id.trim().to_string())),
    ];
    values.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_differs_until_it_is_recorded_and_a_renamed_directory_does_not() {
        let root = tempfile::tempdir().unwrap();
        let [original, copy, renamed] = ["original", "copy", "renamed"].map(|name| root.path().join(name));
        [&original, &copy].iter().for_each(|dir| fs::create_dir(dir).unwrap());
        assert_eq!(provenance(&original).unwrap(), Provenance::Unknown);
        record(&original).unwrap();
        fs::copy(original.join(FILE), copy.join(FILE)).unwrap();
        fs::rename(&original, &renamed).unwrap();
        assert_eq!([&renamed, &copy].map(|dir| provenance(dir).unwrap()), [Provenance::Original, Provenance::Copy]);
        record(&copy).unwrap();
        assert_eq!(provenance(&copy).unwrap(), Provenance::Original);
    }

    #[test]
    fn only_an_empty_file_vouches_for_a_directory() {
        let dir = tempfile::tempdir().unwrap();
        for (text, expected) in [("", Provenance::Original), ("\n", Provenance::Original), ("a b", Provenance::Copy)] {
            fs::write(dir.path().join(FILE), text).unwrap();
            assert_eq!(provenance(dir.path()).unwrap(), expected, "{text:?}");
        }
    }

    #[test]
    fn an_old_record_that_is_written_over_the_present_one_differs() {
        let dir = tempfile::tempdir().unwrap();
        record(dir.path()).unwrap();
        let old = fs::read(dir.path().join(FILE)).unwrap();
        record(dir.path()).unwrap();
        fs::write(dir.path().join(FILE), old).unwrap();
        assert_eq!(provenance(dir.path()).unwrap(), Provenance::Copy);
    }
}
