//! Skews a node's wall clock with a preloaded library, which is compiled from `clock.c` when a test needs it.

use super::failing::library;
use crate::Setup;
use anyhow::Result;
use std::fs;
use std::path::PathBuf;

/// What sets the clock of one node.
#[derive(Debug)]
pub struct Clock {
    file: PathBuf,
}

impl Clock {
    /// Has the node that is set up here read a clock which is so many milliseconds ahead.
    pub fn on(setup: Setup, ahead_ms: i64) -> Result<(Setup, Clock)> {
        let clock = Clock { file: setup.folder().join("clock") };
        clock.set(ahead_ms)?;
        let library = library(setup.folder(), "clock", include_str!("clock.c"))?;
        Ok((setup.env("LD_PRELOAD", library).env("CLOCK_FILE", &clock.file), clock))
    }

    /// From now on it is so far ahead.
    pub fn set(&self, ahead_ms: i64) -> Result<()> {
        // In one step: whoever reads it meanwhile reads one or the other.
        let next = self.file.with_extension("next");
        fs::write(&next, ahead_ms.to_string())?;
        Ok(fs::rename(next, &self.file)?)
    }
}
