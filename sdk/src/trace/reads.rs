//! Lets a handler report the table and the number of rows behind a call.

use std::cell::Cell;

const NAME_BYTES_MAX: usize = 64;

thread_local! {
    static NOTED: Cell<Reads> = const { Cell::new(Reads::NONE) };
}

/// The first table that a call has named, and the rows that it has examined in all tables.
#[derive(Clone, Copy)]
pub struct Reads {
    name: [u8; NAME_BYTES_MAX],
    name_bytes: u8,
    pub rows: u32,
}

impl Reads {
    pub const NONE: Reads = Reads { name: [0; NAME_BYTES_MAX], name_bytes: 0, rows: 0 };

    /// Runs `code`, and adds what it reports.
    #[inline]
    pub fn collect<T>(&mut self, code: impl FnOnce() -> T) -> T {
        let outer = NOTED.replace(*self);
        let result = code();
        *self = NOTED.replace(outer);
        result
    }

    pub fn table(&self) -> &str {
        std::str::from_utf8(&self.name[..usize::from(self.name_bytes)]).unwrap_or_default()
    }
}

/// Reports the table of the current call, unless one has been reported.
pub fn note_table(name: &str) {
    let mut reads = NOTED.get();
    if reads.name_bytes == 0 {
        let bytes = name.floor_char_boundary(NAME_BYTES_MAX);
        reads.name[..bytes].copy_from_slice(&name.as_bytes()[..bytes]);
        NOTED.set(Reads { name_bytes: bytes as u8, ..reads });
    }
}

/// Reports that the current call has examined more rows.
pub fn note_rows(rows: u32) {
    let reads = NOTED.get();
    NOTED.set(Reads { rows: reads.rows.saturating_add(rows), ..reads });
}
