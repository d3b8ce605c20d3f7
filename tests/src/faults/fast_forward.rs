//! Moves the clocks of running nodes forward by days, with a preloaded library that is compiled from `fast_forward.c`.
//!
//! A node follows a jump of its wall clock only gradually (P13), so the library moves the monotonic clock too. To the
//! nodes, a jump looks as if all of them had been paused for that long.

use super::failing::library;
use crate::Setup;
use crate::place::TempDir;
use anyhow::{Result, ensure};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The layout of `struct jumps` in `fast_forward.c`: the size of a list entry, and the offset of the count.
const ENTRY_BYTES: u64 = 16;
const COUNT_AT: u64 = 255 * ENTRY_BYTES;

/// A shifted clock that any number of nodes can share.
#[derive(Debug)]
pub struct FastForward {
    temp_dir: TempDir,
    library: PathBuf,
    file: File,
    jumps: u8,
    ahead_secs: u64,
}

impl FastForward {
    pub fn new() -> Result<FastForward> {
        let temp_dir = TempDir::new()?;
        let library = library(temp_dir.path(), "fast_forward", include_str!("fast_forward.c"))?;
        let file = File::create(temp_dir.path().join("jumps"))?;
        file.set_len(COUNT_AT + 8)?;
        Ok(FastForward { temp_dir, library, file, jumps: 0, ahead_secs: 0 })
    }

    /// Makes a node use this clock.
    pub fn install(&self, setup: Setup) -> Setup {
        setup.env("LD_PRELOAD", &self.library).env("FAST_FORWARD_FILE", self.temp_dir.path().join("jumps"))
    }

    /// Moves the clock forward by whole seconds.
    pub fn advance(&mut self, by: Duration) -> Result<()> {
        ensure!(self.jumps < u8::MAX, "the clock can be advanced at most 255 times");
        self.ahead_secs += by.as_secs();
        let now_ms = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
        let entry = [now_ms, self.ahead_secs].map(u64::to_ne_bytes);
        self.file.write_all_at(entry.as_flattened(), ENTRY_BYTES * u64::from(self.jumps))?;
        self.jumps += 1;
        Ok(self.file.write_all_at(&[self.jumps], COUNT_AT)?)
    }
}
