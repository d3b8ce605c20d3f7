//! Asks Linux which pages of a private mapping have never been written to.
//!
//! The format is that of `/proc/self/pagemap`, in the kernel's `Documentation/admin-guide/mm/pagemap.rst`.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

pub const PAGE_BYTES: usize = 4096;
const PRESENT: u64 = 1 << 63;
const SWAPPED: u64 = 1 << 62;
/// A write to a page of a private mapping clears this flag.
const IN_FILE: u64 = 1 << 61;

static PAGE_MAP: OnceLock<Option<File>> = OnceLock::new();

/// Opens the page map. Call this before the process is confined, because it cannot open the file afterwards.
pub fn open() {
    PAGE_MAP.get_or_init(|| {
        let map = File::open("/proc/self/pagemap").ok().filter(|_| rustix::param::page_size() == PAGE_BYTES)?;
        // An emulated kernel may report that no page is present.
        let written = std::hint::black_box(Box::new(1_u8));
        (read(&map, std::ptr::from_ref(&*written).addr(), 1)? == [false]).then_some(map)
    });
}

/// Returns one flag for each page of a private mapping, which is true if the page has certainly not been written to. If
/// the page map is not available, all flags are false.
pub fn unwritten(mapping: &[u8]) -> Vec<bool> {
    let (address, pages) = (mapping.as_ptr().addr(), mapping.len() / PAGE_BYTES);
    let map = PAGE_MAP.get().and_then(Option::as_ref).filter(|_| address.is_multiple_of(PAGE_BYTES));
    map.and_then(|map| read(map, address, pages)).unwrap_or_else(|| vec![false; pages])
}

fn read(map: &File, address: usize, pages: usize) -> Option<Vec<bool>> {
    let mut entries = vec![[0; 8]; pages];
    map.read_exact_at(entries.as_flattened_mut(), (address / PAGE_BYTES * size_of::<u64>()) as u64).ok()?;
    Some(entries.iter().map(|entry| is_unwritten(u64::from_ne_bytes(*entry))).collect())
}

fn is_unwritten(entry: u64) -> bool {
    entry & SWAPPED == 0 && (entry & PRESENT == 0 || entry & IN_FILE != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_swapped_page_counts_as_written() {
        let entries = [0, PRESENT | IN_FILE, PRESENT, SWAPPED, SWAPPED | IN_FILE];
        assert_eq!(entries.map(is_unwritten), [true, true, false, false, false]);
    }
}
