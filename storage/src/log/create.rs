//! Creation of a new log. A crash part of the way through leaves either no log or a complete one.

use super::damage::{DamageKind, damage};
use super::error::{OpenError, io_error};
use super::manifest::{self, Manifest, ManifestFile};
use super::options::Options;
use super::page::{PAGE, PagePosition, PageState, classify};
use super::segment::{self, list};
use crate::disk::Disk;

/// Creates the log if it does not exist and the options allow it. Returns true if it was created.
pub(super) fn ensure(disk: &dyn Disk, options: &Options) -> Result<bool, OpenError> {
    let names = list(disk)?;
    if names.iter().any(|name| name == manifest::NAME) {
        return Ok(false);
    }
    let manifest = Manifest {
        generation: 1,
        cluster: options.cluster,
        node: options.node,
        log: options.create.unwrap_or_default(),
        segment_pages: options.segment_pages,
        first: 1,
        first_write_group: 1,
        last: 1,
        pending: None,
        marks: Vec::new(),
        cuts: 0,
    };
    for name in &names {
        let Some(number) = segment::number(name) else { continue };
        // While a log is being created, its segments hold only zeros until the manifest exists.
        if has_written_pages(disk, &manifest, number)? {
            let place = PagePosition { segment: number, page: 0 };
            return Err(OpenError::MissingFile(damage(place, DamageKind::Manifest("it is missing".to_owned()))));
        }
    }
    if options.create.is_none() {
        return Err(OpenError::NoLog);
    }
    let failed = || io_error("create the log");
    for name in names.iter().filter(|name| segment::number(name).is_some() || segment::is_spare(name)) {
        disk.remove(name).map_err(failed())?;
    }
    let make = || {
        let file = disk.create(&segment::name(1))?;
        file.zero(0, u64::from(options.segment_pages) * PAGE as u64)?;
        file.sync()?;
        disk.sync_dir()
    };
    make().map_err(failed())?;
    ManifestFile::create(disk, manifest)?;
    Ok(true)
}

/// Returns whether a file holds any page that creating it would not have written.
pub(super) fn has_written_pages(disk: &dyn Disk, manifest: &Manifest, number: u64) -> Result<bool, OpenError> {
    let Some(loaded) = segment::load(disk, number, manifest.segment_pages)? else { return Ok(false) };
    let mut pages = loaded.bytes.chunks_exact(PAGE).zip(0..);
    Ok(pages.any(|(page, at)| classify(page, manifest.log, number, at) != PageState::Old))
}
