//! The format of a page. The log assumes that a disk writes a page atomically, and validates each page separately.

use std::fmt;

/// Every page has this size on disk, its header included.
pub(super) const PAGE: usize = 4096;
pub(super) const HEADER: usize = 40;
/// The number of payload bytes that fit on one page.
pub(super) const PAYLOAD_MAX: usize = PAGE - HEADER;

static ZERO: [u8; PAGE] = [0; PAGE];

/// A page of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PagePosition {
    pub segment: u64,
    pub page: u32,
}

impl fmt::Display for PagePosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "segment {}, page {}", self.segment, self.page)
    }
}

/// The purpose of a write group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteGroupKind {
    /// Entries that callers appended, or that were moved out of an old segment.
    Batch,
    /// The first write group of every segment. It records the state of each replica's log when the segment began.
    Checkpoint,
    /// An empty write group that is written when the log is idle, so that the loss of the batch before it can be
    /// detected.
    Idle,
    /// The last write group of every segment except the newest.
    EndMarker,
}

/// The header of each page. The checksum covers all its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub kind: WriteGroupKind,
    /// A random id that is chosen when the log is created, so that pages of another log are never accepted.
    pub log: u64,
    pub segment: u64,
    /// The write group's number. The numbers continue through all segments without a gap.
    pub write_group: u64,
    /// The page's number in its segment, which reveals a misdirected write.
    pub place: u32,
    /// This is page `part` of the write group's `parts` pages, counted from 1.
    pub part: u16,
    pub parts: u16,
    /// Payload bytes on this page.
    pub len: u16,
}

/// The state of a page, given the position that it was read from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PageState {
    /// The page was written for this position in this segment.
    New(Header),
    /// The page has not been written for this segment. It is zero, or a valid page of an earlier segment in a recycled
    /// file.
    Old,
    /// The page is neither [`PageState::New`] nor [`PageState::Old`], so it is damaged. The string gives the reason.
    Invalid(&'static str),
}

/// Writes the header and the checksum into a page that already holds its payload.
pub(super) fn stamp(page: &mut [u8], header: &Header) {
    page[4] = match header.kind {
        WriteGroupKind::Batch => 1,
        WriteGroupKind::Checkpoint => 2,
        WriteGroupKind::Idle => 3,
        WriteGroupKind::EndMarker => 4,
    };
    page[5] = 0;
    page[6..8].copy_from_slice(&header.len.to_le_bytes());
    page[8..16].copy_from_slice(&header.log.to_le_bytes());
    page[16..24].copy_from_slice(&header.segment.to_le_bytes());
    page[24..32].copy_from_slice(&header.write_group.to_le_bytes());
    page[32..36].copy_from_slice(&header.place.to_le_bytes());
    page[36..38].copy_from_slice(&header.part.to_le_bytes());
    page[38..40].copy_from_slice(&header.parts.to_le_bytes());
    let sum = crc32fast::hash(&page[4..]);
    page[..4].copy_from_slice(&sum.to_le_bytes());
}

/// Classifies the page that was read from `place` in `segment`.
pub(super) fn classify(page: &[u8], log: u64, segment: u64, place: u32) -> PageState {
    if page == ZERO {
        return PageState::Old;
    }
    if crc32fast::hash(&page[4..]) != u32::from_le_bytes(array(page, 0)) {
        return PageState::Invalid("its checksum does not match");
    }
    let kind = match page[4] {
        1 => WriteGroupKind::Batch,
        2 => WriteGroupKind::Checkpoint,
        3 => WriteGroupKind::Idle,
        4 => WriteGroupKind::EndMarker,
        _ => return PageState::Invalid("it is of an unknown kind"),
    };
    let header = Header {
        kind,
        log: u64::from_le_bytes(array(page, 8)),
        segment: u64::from_le_bytes(array(page, 16)),
        write_group: u64::from_le_bytes(array(page, 24)),
        place: u32::from_le_bytes(array(page, 32)),
        part: u16::from_le_bytes(array(page, 36)),
        parts: u16::from_le_bytes(array(page, 38)),
        len: u16::from_le_bytes(array(page, 6)),
    };
    if header.log != log {
        return PageState::Invalid("it belongs to another log");
    }
    if header.place != place {
        return PageState::Invalid("it was written for another position (a misdirected write or read)");
    }
    if header.segment > segment {
        return PageState::Invalid("it belongs to a later segment (a misdirected write or read)");
    }
    if header.segment < segment {
        return PageState::Old;
    }
    if header.part == 0 || header.part > header.parts || header.len as usize > PAYLOAD_MAX {
        return PageState::Invalid("its header contradicts itself");
    }
    PageState::New(header)
}

/// Returns the `N` bytes at offset `at`. The caller must ensure that they exist.
pub(super) fn array<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    let mut array = [0; N];
    array.copy_from_slice(&bytes[at..at + N]);
    array
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: Header = Header {
        kind: WriteGroupKind::Batch,
        log: 5,
        segment: 7,
        write_group: 40,
        place: 3,
        part: 1,
        parts: 2,
        len: 100,
    };

    fn page(header: Header) -> Vec<u8> {
        let mut page = vec![9; PAGE];
        stamp(&mut page, &header);
        page
    }

    #[test]
    fn a_page_is_classified_as_new_old_or_invalid() {
        let is = |header: Header| classify(&page(header), 5, 7, 3);
        assert_eq!(is(HEADER), PageState::New(HEADER));
        assert_eq!(classify(&[0; PAGE], 5, 7, 3), PageState::Old);
        assert_eq!(is(Header { segment: 6, ..HEADER }), PageState::Old, "a page left in a recycled file");
        for invalid in [
            Header { segment: 8, ..HEADER },
            Header { log: 6, ..HEADER },
            Header { place: 4, ..HEADER },
            Header { place: 4, segment: 6, ..HEADER },
            Header { part: 0, ..HEADER },
            Header { part: 3, ..HEADER },
            Header { len: PAYLOAD_MAX as u16 + 1, ..HEADER },
        ] {
            assert!(matches!(is(invalid), PageState::Invalid(_)), "{invalid:?}");
        }
    }

    #[test]
    fn any_flipped_bit_invalidates_a_page() {
        let intact = page(HEADER);
        for bit in 0..PAGE * 8 {
            let mut flipped = intact.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(matches!(classify(&flipped, 5, 7, 3), PageState::Invalid(_)), "bit {bit}");
        }
    }
}
