//! Asks Linux which pages of a copy-on-write mapping still belong to its file.
//!
//! The format is that of `/proc/self/pagemap`, in the kernel's `Documentation/admin-guide/mm/pagemap.rst`.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

pub const PAGE_BYTES: usize = 4096;
/// The flags "present in memory" and "backed by a file". A write to a page of a private mapping clears the second.
const PRESENT_IN_FILE: u64 = 1 << 63 | 1 << 61;

static PAGE_MAP: OnceLock<Option<File>> = OnceLock::new();

/// Opens the page map. Call this before the process is confined, because it cannot open the file afterwards.
pub fn open() {
    PAGE_MAP.get_or_init(|| File::open("/proc/self/pagemap").ok().filter(|_| rustix::param::page_size() == PAGE_BYTES));
}

/// Returns one flag for each page of a private mapping, which is true if the page has certainly not been written to. If
/// the page map is not available, all flags are false.
pub fn unwritten(mapping: &[u8]) -> Vec<bool> {
    let (address, mut entries) = (mapping.as_ptr().addr(), vec![[0; 8]; mapping.len() / PAGE_BYTES]);
    if let Some(Some(map)) = PAGE_MAP.get().filter(|_| address.is_multiple_of(PAGE_BYTES)) {
        // If the read fails, the remaining entries stay zero, so their pages count as possibly written.
        let _ = map.read_exact_at(entries.as_flattened_mut(), (address / PAGE_BYTES * size_of::<u64>()) as u64);
    }
    entries.into_iter().map(|entry| u64::from_ne_bytes(entry) & PRESENT_IN_FILE == PRESENT_IN_FILE).collect()
}
