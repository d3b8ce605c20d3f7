//! The `MANIFEST` file, which lists the segments, identifies the log's owner and records each cut (truncation) of the
//! log.
//!
//! It consists of two pages with the same content. Each change is written and synced to one page and then to the other
//! before anything relies on it. A crash therefore leaves at least one intact page, and a page that is damaged later is
//! read from its copy.

use super::error::{OpenError, io_error};
use super::page::{PAGE, PagePosition, array};
use crate::disk::{Disk, File};
use wire::ids::{ClusterId, NodeId};

pub(super) const NAME: &str = "MANIFEST";
/// The name of a manifest that is still being created. Such a file is ignored.
pub(super) const DRAFT: &str = "MANIFEST.new";
/// The format version of all files in the log's directory.
pub const FORMAT: u16 = 1;

const MAGIC: [u8; 8] = *b"commlog\0";
const MARKS_KEPT: usize = 32;
const FIXED: usize = 106;
const MARK: usize = 21;

/// Why the end of the log was cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutReason {
    /// The last write group was incomplete, so it was never acknowledged.
    Torn,
    /// An operator cut the log at its damage. Acknowledged entries may be lost.
    Repaired,
}

/// The record of a cut (a truncation of the log). It is written before the log is truncated, and kept afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CutRecord {
    pub why: CutReason,
    pub place: PagePosition,
    /// The first write group that was cut away.
    pub write_group: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Manifest {
    pub generation: u64,
    pub cluster: ClusterId,
    pub node: NodeId,
    pub log: u64,
    pub segment_pages: u32,
    pub first: u64,
    /// The number of the first write group in segment `first`.
    pub first_write_group: u64,
    pub last: u64,
    /// The position of a truncation that was recorded but may be unfinished. Everything from there on is discarded
    /// before the log is read.
    pub pending: Option<PagePosition>,
    /// The records of the log's most recent truncations. `cuts` is the total number of truncations.
    pub marks: Vec<CutRecord>,
    pub cuts: u64,
}

/// The result of decoding one page of the file.
enum ManifestPage {
    Valid(Box<Manifest>),
    Newer(u16),
    Bad,
}

impl Manifest {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut page = Vec::with_capacity(PAGE);
        page.extend_from_slice(&[0; 4]);
        page.extend_from_slice(&FORMAT.to_le_bytes());
        page.extend_from_slice(&MAGIC);
        page.extend_from_slice(&self.cluster.0);
        for number in [self.generation, self.node.0, self.log, self.first, self.first_write_group, self.last, self.cuts]
        {
            page.extend_from_slice(&number.to_le_bytes());
        }
        page.extend_from_slice(&self.segment_pages.to_le_bytes());
        let pending = self.pending.unwrap_or(PagePosition { segment: 0, page: 0 });
        page.extend_from_slice(&pending.segment.to_le_bytes());
        page.extend_from_slice(&pending.page.to_le_bytes());
        page.extend_from_slice(&(self.marks.len() as u32).to_le_bytes());
        assert_eq!(page.len(), FIXED);
        for mark in &self.marks {
            page.push(match mark.why {
                CutReason::Torn => 1,
                CutReason::Repaired => 2,
            });
            page.extend_from_slice(&mark.place.segment.to_le_bytes());
            page.extend_from_slice(&mark.place.page.to_le_bytes());
            page.extend_from_slice(&mark.write_group.to_le_bytes());
        }
        page.resize(PAGE, 0);
        let sum = crc32fast::hash(&page[4..]);
        page[..4].copy_from_slice(&sum.to_le_bytes());
        page
    }

    fn decode(page: &[u8]) -> ManifestPage {
        let sum = u32::from_le_bytes(array(page, 0));
        if crc32fast::hash(&page[4..]) != sum || page[6..14] != MAGIC {
            return ManifestPage::Bad;
        }
        let format = u16::from_le_bytes(array(page, 4));
        if format > FORMAT {
            return ManifestPage::Newer(format);
        }
        let number = |at: usize| u64::from_le_bytes(array(page, at));
        let short = |at: usize| u32::from_le_bytes(array(page, at));
        let place = |at: usize| PagePosition { segment: number(at), page: short(at + 8) };
        let count = short(102) as usize;
        if count > MARKS_KEPT {
            return ManifestPage::Bad;
        }
        let mut marks = Vec::with_capacity(count);
        for at in (FIXED..).step_by(MARK).take(count) {
            let why = match page[at] {
                1 => CutReason::Torn,
                2 => CutReason::Repaired,
                _ => return ManifestPage::Bad,
            };
            marks.push(CutRecord { why, place: place(at + 1), write_group: number(at + 13) });
        }
        let pending = place(90);
        ManifestPage::Valid(Box::new(Manifest {
            cluster: ClusterId(array(page, 14)),
            generation: number(30),
            node: NodeId(number(38)),
            log: number(46),
            first: number(54),
            first_write_group: number(62),
            last: number(70),
            cuts: number(78),
            segment_pages: short(86),
            pending: (pending.segment != 0).then_some(pending),
            marks,
        }))
    }

    pub(super) fn mark(&mut self, mark: CutRecord) {
        if self.marks.len() == MARKS_KEPT {
            self.marks.remove(0);
        }
        self.marks.push(mark);
        self.cuts += 1;
    }
}

/// The open file and its current content.
#[derive(Debug)]
pub(super) struct ManifestFile {
    file: Box<dyn File>,
    pub current: Manifest,
    /// The page to overwrite first, which is the invalid or the older one.
    overwrite_first: u64,
    /// The number of fsyncs of this file, for the counters.
    pub syncs: u64,
}

/// The error for a manifest without any valid page.
pub(super) struct BadManifest(pub String);

impl ManifestFile {
    /// Creates the file atomically: it appears under its name complete or not at all.
    pub(super) fn create(disk: &dyn Disk, manifest: Manifest) -> Result<(), OpenError> {
        if disk.list().map_err(io_error("list the log directory"))?.iter().any(|name| name == DRAFT) {
            disk.remove(DRAFT).map_err(io_error("remove an unfinished manifest"))?;
        }
        let page = manifest.encode();
        let write = || {
            let file = disk.create(DRAFT)?;
            file.write_at(&page, 0)?;
            file.write_at(&page, PAGE as u64)?;
            file.sync()?;
            disk.rename(DRAFT, NAME)?;
            disk.sync_dir()
        };
        write().map_err(io_error("write the manifest"))
    }

    pub(super) fn open(disk: &dyn Disk) -> Result<Result<ManifestFile, BadManifest>, OpenError> {
        let failed = || io_error("read the manifest");
        let file = disk.open(NAME).map_err(failed())?;
        let len = file.len().map_err(failed())?;
        if len < 2 * PAGE as u64 {
            return Ok(Err(BadManifest(format!("it has {len} bytes instead of {}", 2 * PAGE))));
        }
        let mut pages = vec![0; 2 * PAGE];
        file.read_at(&mut pages, 0).map_err(failed())?;
        let (current, overwrite_first) = match (Manifest::decode(&pages[..PAGE]), Manifest::decode(&pages[PAGE..])) {
            (ManifestPage::Newer(found), _) | (_, ManifestPage::Newer(found)) => {
                return Err(OpenError::NewerFormat { found, known: FORMAT });
            }
            (ManifestPage::Valid(a), ManifestPage::Valid(b)) if a.generation >= b.generation => (a, 1),
            (ManifestPage::Valid(_), ManifestPage::Valid(b)) => (b, 0),
            (ManifestPage::Valid(a), ManifestPage::Bad) => (a, 1),
            (ManifestPage::Bad, ManifestPage::Valid(b)) => (b, 0),
            (ManifestPage::Bad, ManifestPage::Bad) => {
                return Ok(Err(BadManifest("neither of its two pages is intact".to_owned())));
            }
        };
        Ok(Ok(ManifestFile { file, current: *current, overwrite_first, syncs: 0 }))
    }

    /// Durably writes the current content to both pages, one after the other.
    pub(super) fn write(&mut self) -> std::io::Result<()> {
        self.current.generation += 1;
        let page = self.current.encode();
        for slot in [self.overwrite_first, 1 - self.overwrite_first] {
            self.file.write_at(&page, slot * PAGE as u64)?;
            self.file.sync()?;
            self.syncs += 1;
        }
        Ok(())
    }
}
