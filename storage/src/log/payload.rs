//! The buffer in which pages are built. Records are encoded directly into it, and the page headers are filled in last.

use super::page::{HEADER, Header, PAGE, PAYLOAD_MAX, WriteGroupKind, stamp};

/// The pages of one write group. The buffer is reused for each write group.
#[derive(Debug, Default)]
pub(super) struct PageBuffer {
    bytes: Vec<u8>,
}

/// The position and identity of a write group.
#[derive(Clone, Copy, Debug)]
pub(super) struct Address {
    pub kind: WriteGroupKind,
    pub log: u64,
    pub segment: u64,
    pub write_group: u64,
    /// The number of its first page in the segment.
    pub place: u32,
}

impl PageBuffer {
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
    }

    pub(super) fn put(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let used = self.bytes.len() % PAGE;
            if used == 0 {
                // Reserve space for the header. It is filled in when the number of pages is known.
                self.bytes.extend_from_slice(&[0; HEADER]);
                continue;
            }
            let fits = bytes.len().min(PAGE - used);
            self.bytes.extend_from_slice(&bytes[..fits]);
            bytes = &bytes[fits..];
        }
    }

    /// Returns the number of pages, which is at least one.
    pub(super) fn pages(&self) -> usize {
        self.bytes.len().div_ceil(PAGE).max(1)
    }

    /// Fills in the page headers and returns the pages, ready to be written at `address`.
    pub(super) fn finish(&mut self, address: Address) -> &[u8] {
        let pages = self.pages();
        let last = (self.bytes.len() - (pages - 1) * PAGE).saturating_sub(HEADER);
        self.bytes.resize(pages * PAGE, 0);
        for (at, page) in self.bytes.chunks_exact_mut(PAGE).enumerate() {
            let header = Header {
                kind: address.kind,
                log: address.log,
                segment: address.segment,
                write_group: address.write_group,
                place: address.place + at as u32,
                part: at as u16 + 1,
                parts: pages as u16,
                len: if at + 1 == pages { last } else { PAYLOAD_MAX } as u16,
            };
            stamp(page, &header);
        }
        &self.bytes
    }

    /// Returns the payload, which must fit on one page.
    #[cfg(test)]
    pub(super) fn written(&self) -> &[u8] {
        &self.bytes[HEADER..]
    }
}
