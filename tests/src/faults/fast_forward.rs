//! Moves the clocks of running nodes forward by days, with a preloaded library that is compiled from `fast_forward.c`.
//!
//! The library moves the monotonic clock too, so to the nodes a jump looks as if all of them had been paused for that
//! long. It is not a step of the wall clock, and no grace follows it (P13).

use super::failing::library;
use crate::Setup;
use crate::place::TempDir;
use anyhow::Result;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The layout of `struct jump` in `fast_forward.c`: its size, and the offset of `has_next`.
const ENTRY_BYTES: u64 = 24;
const HAS_NEXT_AT: u64 = 16;

/// A shifted clock that any number of nodes can share.
#[derive(Debug)]
pub struct FastForward {
    temp_dir: TempDir,
    library: PathBuf,
    file: File,
    jumps: u64,
    ahead_secs: u64,
}

impl FastForward {
    pub fn new() -> Result<FastForward> {
        let temp_dir = TempDir::new()?;
        let library = library(temp_dir.path(), "fast_forward", include_str!("fast_forward.c"))?;
        let file = File::create(temp_dir.path().join("jumps"))?;
        file.set_len(ENTRY_BYTES)?;
        Ok(FastForward { temp_dir, library, file, jumps: 0, ahead_secs: 0 })
    }

    /// Makes a node use this clock.
    pub fn install(&self, setup: Setup) -> Setup {
        setup.env("LD_PRELOAD", &self.library).env("FAST_FORWARD_FILE", self.temp_dir.path().join("jumps"))
    }

    /// Moves the clock forward by whole seconds.
    pub fn advance(&mut self, by: Duration) -> Result<()> {
        self.ahead_secs += by.as_secs();
        let now_ms = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
        let entry = [now_ms, self.ahead_secs, 0].map(u64::to_ne_bytes);
        let last_at = ENTRY_BYTES * self.jumps;
        self.file.write_all_at(entry.as_flattened(), last_at + ENTRY_BYTES)?;
        self.jumps += 1;
        Ok(self.file.write_all_at(&[1], last_at + HAS_NEXT_AT)?)
    }
}
