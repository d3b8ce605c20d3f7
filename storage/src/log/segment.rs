//! The names of segment files, loading a segment into memory, and the list of spare files.

use super::damage::DamageKind;
use super::error::{OpenError, io_error};
use super::page::PAGE;
use crate::disk::{Disk, File};
use std::collections::VecDeque;
use std::io;

const SUFFIX: &str = ".seg";
const SPARE: &str = "spare-";

pub(super) fn name(segment: u64) -> String {
    format!("{segment:016}{SUFFIX}")
}

/// Parses the segment number from a file name.
pub(super) fn number(name: &str) -> Option<u64> {
    name.strip_suffix(SUFFIX)?.parse().ok()
}

/// Returns the file name of a spare segment. Its content does not matter, because it is zeroed before use.
pub(super) fn spare_name(segment: u64) -> String {
    format!("{SPARE}{segment:016}")
}

pub(super) fn is_spare(name: &str) -> bool {
    name.starts_with(SPARE)
}

/// A segment's file and all its bytes.
pub(super) struct Loaded {
    pub file: Box<dyn File>,
    pub bytes: Vec<u8>,
    /// Set if the file is too short. The missing bytes are zero in `bytes`.
    pub short: Option<DamageKind>,
}

/// Opens a segment and reads all of it. Returns `None` if the file does not exist.
pub(super) fn load(disk: &dyn Disk, segment: u64, pages: u32) -> Result<Option<Loaded>, OpenError> {
    let failed = || io_error("read a segment");
    let file = match disk.open(&name(segment)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(failed())?,
    };
    let expected = u64::from(pages) * PAGE as u64;
    let len = file.len().map_err(failed())?;
    let short = (len < expected).then_some(DamageKind::Short { bytes: len, expected });
    let mut bytes = vec![0; expected as usize];
    let available = len.min(expected) as usize;
    if let Err(source) = file.read_at(&mut bytes[..available], 0) {
        // An unreadable page is damage to that page and is classified like any other. If no page is readable, the
        // machine is failing and the state of the log is unknown.
        let mut readable = false;
        for (at, page) in bytes[..available].chunks_mut(PAGE).enumerate() {
            match file.read_at(page, at as u64 * PAGE as u64) {
                Ok(()) => readable = true,
                Err(_) => page.fill(0xff),
            }
        }
        if !readable {
            return Err(failed()(source));
        }
    }
    Ok(Some(Loaded { file, bytes, short }))
}

/// A file that is being prepared as the next segment.
#[derive(Debug)]
pub(super) struct SpareSegment {
    pub name: String,
    pub file: Box<dyn File>,
    pub recycled: bool,
    /// The offset up to which the file is durably zeroed. It is kept only in memory, so after a restart every spare is
    /// zeroed again from its beginning.
    pub(super) zeroed: u64,
}

/// The files of freed segments that have not been zeroed yet, and at most one file that is being prepared.
#[derive(Debug, Default)]
pub(super) struct SpareSegments {
    pub used: VecDeque<String>,
    pub ready: Option<SpareSegment>,
    pub max: usize,
    /// Whether preallocation found the disk full. It is not tried again until the log needs its next segment.
    pub(super) blocked: bool,
}

impl SpareSegments {
    pub(super) fn new(max: usize) -> SpareSegments {
        SpareSegments { max, ..SpareSegments::default() }
    }
}

pub(super) fn list(disk: &dyn Disk) -> Result<Vec<String>, OpenError> {
    disk.list().map_err(io_error("list the log directory"))
}
