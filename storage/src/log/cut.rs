//! A *cut* discards the end of the log, from a torn write or from damage onwards. The cut is recorded in the manifest
//! before it is carried out, so that the next open finishes a cut that a crash interrupted.

use super::error::{OpenError, io_error};
use super::manifest::{CutRecord, ManifestFile};
use super::page::PAGE;
use super::segment;
use crate::disk::Disk;
use std::io;

/// Records in the manifest that the log is cut at the given position, and then cuts it.
///
/// The order matters, because the record is the only evidence of the cut. With the opposite order, a node that crashed
/// in between would find a clean log and vote as if nothing had been lost. `tests::cut` fails if the two steps are
/// swapped.
pub(super) fn cut(disk: &dyn Disk, manifest: &mut ManifestFile, mark: CutRecord) -> Result<(), OpenError> {
    manifest.current.mark(mark);
    manifest.current.pending = Some(mark.place);
    manifest.write().map_err(io_error("record the log's truncation in the manifest"))?;
    finish(disk, manifest)
}

/// Carries out the manifest's pending cut, if there is one. This is idempotent.
pub(super) fn finish(disk: &dyn Disk, manifest: &mut ManifestFile) -> Result<(), OpenError> {
    let Some(place) = manifest.current.pending else { return Ok(()) };
    let failed = || io_error("truncate the log");
    let name = segment::name(place.segment);
    let file = match disk.open(&name) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => disk.create(&name).map_err(failed())?,
        opened => opened.map_err(failed())?,
    };
    let len = u64::from(manifest.current.segment_pages) * PAGE as u64;
    file.zero(u64::from(place.page) * PAGE as u64, len).map_err(failed())?;
    file.sync().map_err(failed())?;
    for name in disk.list().map_err(failed())? {
        if segment::number(&name).is_some_and(|number| number > place.segment) {
            disk.remove(&name).map_err(failed())?;
        }
    }
    disk.sync_dir().map_err(failed())?;
    manifest.current.last = place.segment;
    manifest.current.pending = None;
    manifest.write().map_err(failed())
}
