//! Scanning one segment page by page. The scan returns the complete write groups and decides whether the segment's end
//! is clean, torn or damaged.

use super::damage::DamageKind;
use super::page::{HEADER, Header, PAGE, PageState, WriteGroupKind, classify};

/// What is known about a segment before it is read.
#[derive(Clone, Copy, Debug)]
pub(super) struct SegmentInfo {
    pub log: u64,
    pub segment: u64,
    /// Only the newest segment may lack an end marker or end in a torn write.
    pub newest: bool,
}

/// A complete write group.
#[derive(Debug)]
pub(super) struct WriteGroup<'a> {
    pub kind: WriteGroupKind,
    pub number: u64,
    pub page: u32,
    pub pages: u32,
    pub payload: &'a [u8],
}

/// How an undamaged segment ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Closed,
    /// The next write group goes to this page.
    Open {
        page: u32,
    },
    /// Parts of a write group that was never acknowledged begin at this page.
    Torn {
        page: u32,
    },
}

/// Why a scan failed.
#[derive(Debug)]
pub(super) enum ScanError {
    Damage { page: u32, write_group: u64, found: DamageKind },
    Newer(u8),
}

/// Calls `each` for every complete write group of a segment. `write_group` is the number of the first one. Returns how
/// the segment ends and the number of the next write group.
pub(super) fn scan(
    bytes: &[u8],
    info: SegmentInfo,
    mut write_group: u64,
    mut each: impl FnMut(&WriteGroup) -> Result<(), ScanError>,
) -> Result<(End, u64), ScanError> {
    let pages = (bytes.len() / PAGE) as u32;
    let mut payload = Vec::new();
    let mut page = 0;
    while let Some(head) = complete_write_group(bytes, info, page, write_group) {
        collect_payload(bytes, page, &head, &mut payload);
        let parts = u32::from(head.parts);
        each(&WriteGroup { kind: head.kind, number: write_group, page, pages: parts, payload: &payload })?;
        write_group += 1;
        page += parts;
        if head.kind == WriteGroupKind::EndMarker {
            // The pages after an end marker belong to no write group and are never read.
            return Ok((End::Closed, write_group));
        }
    }
    let damage = |page, found| Err(ScanError::Damage { page, write_group, found });
    if !info.newest {
        return match classify_page(bytes, info, page.min(pages.saturating_sub(1))) {
            PageState::Invalid(why) => damage(page, DamageKind::Page(why)),
            _ => damage(page, DamageKind::NoEndMarker),
        };
    }
    // This is the first incomplete write group. No other can be unsynced, because a write group is written only after
    // the previous one is synced. So every new page from here on must be part of this one, at the right position. Any
    // other page either proves that the write group was acknowledged, or does not belong in this segment.
    if page == pages {
        // The writer always reserves a page for the end marker.
        return damage(page, DamageKind::NoEndMarker);
    }
    let mut parts_seen = None;
    let mut seen = 0;
    for at in page..pages {
        match classify_page(bytes, info, at) {
            PageState::Old => {}
            PageState::Invalid(why) => return damage(at, DamageKind::Page(why)),
            PageState::New(header) if header.write_group > write_group => return damage(page, DamageKind::Hole),
            PageState::New(header) => {
                let due = header.write_group == write_group && u32::from(header.part) == at - page + 1;
                if !due || *parts_seen.get_or_insert(header.parts) != header.parts {
                    return damage(at, DamageKind::Order("it does not belong to the expected write group"));
                }
                seen += 1;
            }
        }
    }
    match parts_seen {
        None => Ok((End::Open { page }, write_group)),
        Some(parts) if seen == parts || u32::from(parts) >= pages - page => {
            damage(page, DamageKind::Order("the pages of its write group are inconsistent"))
        }
        Some(_) => Ok((End::Torn { page }, write_group)),
    }
}

/// Calls `each` for every complete write group from `page` on, and skips all other pages. It is used to report what
/// truncating the log at `page` would lose.
pub(super) fn salvage(bytes: &[u8], info: SegmentInfo, mut page: u32, mut each: impl FnMut(&[u8])) {
    let pages = (bytes.len() / PAGE) as u32;
    let mut payload = Vec::new();
    while page < pages {
        let number = match classify_page(bytes, info, page) {
            PageState::New(header) => header.write_group,
            _ => 0,
        };
        match complete_write_group(bytes, info, page, number) {
            Some(head) => {
                collect_payload(bytes, page, &head, &mut payload);
                each(&payload);
                page += u32::from(head.parts);
            }
            None => page += 1,
        }
    }
}

/// Returns the header of the write group that begins on `page`, if the write group is complete.
fn complete_write_group(bytes: &[u8], info: SegmentInfo, page: u32, write_group: u64) -> Option<Header> {
    let pages = (bytes.len() / PAGE) as u32;
    if page >= pages {
        return None;
    }
    let PageState::New(head) = classify_page(bytes, info, page) else { return None };
    if head.write_group != write_group || head.part != 1 || u32::from(head.parts) > pages - page {
        return None;
    }
    for part in 2..=head.parts {
        let at = page + u32::from(part) - 1;
        match classify_page(bytes, info, at) {
            PageState::New(next)
                if (next.write_group, next.part, next.parts, next.kind)
                    == (write_group, part, head.parts, head.kind) => {}
            _ => return None,
        }
    }
    Some(head)
}

fn collect_payload(bytes: &[u8], page: u32, head: &Header, payload: &mut Vec<u8>) {
    payload.clear();
    let first = page as usize * PAGE;
    for page in bytes[first..].chunks_exact(PAGE).take(usize::from(head.parts)) {
        let len = u16::from_le_bytes([page[6], page[7]]);
        payload.extend_from_slice(&page[HEADER..HEADER + usize::from(len)]);
    }
}

fn classify_page(bytes: &[u8], info: SegmentInfo, page: u32) -> PageState {
    let at = page as usize * PAGE;
    classify(&bytes[at..at + PAGE], info.log, info.segment, page)
}

#[cfg(test)]
mod tests {
    use super::super::page::stamp;
    use super::*;

    const INFO: SegmentInfo = SegmentInfo { log: 5, segment: 7, newest: true };

    /// The `(write_group, part, parts)` of a correctly placed page, or `None` for a page that was never written.
    type Written = Option<(u64, u16, u16)>;

    fn segment(pages: &[Written]) -> Vec<u8> {
        let mut bytes = vec![0; 12 * PAGE];
        for ((page, at), written) in bytes.chunks_exact_mut(PAGE).zip(0..).zip(pages) {
            if let Some((write_group, part, parts)) = *written {
                let header = Header {
                    kind: WriteGroupKind::Batch,
                    log: 5,
                    segment: 7,
                    write_group,
                    place: at,
                    part,
                    parts,
                    len: 9,
                };
                stamp(page, &header);
            }
        }
        bytes
    }

    fn end(pages: &[Written]) -> Result<End, DamageKind> {
        match scan(&segment(pages), INFO, 30, |_| Ok(())) {
            Ok((end, _)) => Ok(end),
            Err(ScanError::Damage { found, .. }) => Err(found),
            Err(ScanError::Newer(_)) => Err(DamageKind::Missing),
        }
    }

    const A: Written = Some((30, 1, 1));

    #[test]
    fn one_incomplete_last_write_group_counts_as_torn() {
        assert_eq!(end(&[]), Ok(End::Open { page: 0 }));
        assert_eq!(end(&[A]), Ok(End::Open { page: 1 }));
        assert_eq!(end(&[A, Some((31, 1, 2)), Some((31, 2, 2))]), Ok(End::Open { page: 3 }));
        assert_eq!(end(&[A, Some((31, 1, 3)), None, Some((31, 3, 3))]), Ok(End::Torn { page: 1 }));
        assert_eq!(end(&[A, None, None, Some((31, 3, 3))]), Ok(End::Torn { page: 1 }));
    }

    #[test]
    fn misplaced_pages_count_as_damage() {
        let order = |pages: &[Written]| matches!(end(pages), Err(DamageKind::Order(_)));
        assert!(order(&[A, Some((30, 1, 2))]), "a page of an earlier write group");
        assert!(order(&[A, None, Some((30, 1, 1))]), "a page of an earlier write group, after a gap");
        assert!(order(&[A, Some((31, 2, 3))]), "a page at the wrong position in its write group");
        assert!(order(&[A, None, Some((31, 3, 3))]), "a page at the wrong position, after a gap");
        assert!(order(&[A, Some((31, 1, 3)), None, Some((31, 3, 4))]), "pages that disagree on their count");
        assert!(order(&[A, Some((31, 1, 30))]), "a write group that is larger than the segment");
        assert!(order(&[A, Some((31, 1, 11))]), "no page is left for the end marker");
        assert_eq!(end(&[A, None, Some((32, 1, 1))]), Err(DamageKind::Hole));
        assert_eq!(end(&[A, Some((31, 1, 2)), Some((32, 1, 1))]), Err(DamageKind::Hole));
    }

    #[test]
    fn an_older_segment_without_an_end_marker_is_damaged() {
        let older = SegmentInfo { newest: false, ..INFO };
        for pages in [&[A][..], &[A, Some((31, 1, 2))]] {
            let error = scan(&segment(pages), older, 30, |_| Ok(())).unwrap_err();
            assert!(
                matches!(error, ScanError::Damage { page: 1, write_group: 31, found: DamageKind::NoEndMarker }),
                "{error:?}"
            );
        }
    }
}
