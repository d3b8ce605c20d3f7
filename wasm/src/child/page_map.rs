//! Asks Linux which pages of a copy-on-write mapping still belong to its file.
//!
//! The format is that of `/proc/self/pagemap`, in the kernel's `Documentation/admin-guide/mm/pagemap.rst`.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

pub const PAGE_BYTES: usize = 4096;
/// The flags of a page that is in memory and is a page of a file. A write to a private mapping clears the second one.
const PRESENT_IN_FILE: u64 = 1 << 63 | 1 << 61;

static PAGE_MAP: OnceLock<Option<File>> = OnceLock::new();

/// Opens the page map, which a confined process can no longer do.
pub fn open() {
    PAGE_MAP.get_or_init(|| File::open("/proc/self/pagemap").ok().filter(|_| rustix::param::page_size() == PAGE_BYTES));
}

/// Returns for each page of a private mapping whether it is certain that nothing has written to it. Without a page map,
/// nothing is certain.
pub fn unwritten(mapping: &[u8]) -> Vec<bool> {
    let (address, mut entries) = (mapping.as_ptr().addr(), vec![[0; 8]; mapping.len() / PAGE_BYTES]);
    if let Some(Some(map)) = PAGE_MAP.get().filter(|_| address.is_multiple_of(PAGE_BYTES)) {
        // The entries that a failed read has not reached stay zero.
        let _ = map.read_exact_at(entries.as_flattened_mut(), (address / PAGE_BYTES * size_of::<u64>()) as u64);
    }
    entries.into_iter().map(|entry| u64::from_ne_bytes(entry) & PRESENT_IN_FILE == PRESENT_IN_FILE).collect()
}
