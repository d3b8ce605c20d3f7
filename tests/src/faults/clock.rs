//! Skews a node's wall clock with a preloaded library, which is compiled from `clock.c` when a test needs it.

use super::failing::library;
use crate::Setup;
use anyhow::Result;
use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;

/// Controls the wall clock of one node.
#[derive(Debug)]
pub struct Clock {
    file: PathBuf,
    library: OsString,
}

impl Clock {
    /// Configures a node so that its wall clock is `ahead_ms` milliseconds ahead.
    pub fn on(setup: Setup, ahead_ms: i64) -> Result<(Setup, Clock)> {
        let library = library(setup.folder(), "clock", include_str!("clock.c"))?.into();
        let clock = Clock { file: setup.folder().join("clock"), library };
        clock.set(ahead_ms)?;
        Ok((clock.env().into_iter().fold(setup, |setup, (name, value)| setup.env(name, value)), clock))
    }

    /// Returns the variables that give a process this clock.
    pub fn env(&self) -> Vec<(&'static str, OsString)> {
        vec![("LD_PRELOAD", self.library.clone()), ("CLOCK_FILE", self.file.clone().into())]
    }

    /// Sets how many milliseconds the clock is ahead from now on. The kernel then calls it unsynchronised.
    pub fn set(&self, ahead_ms: i64) -> Result<()> {
        self.write(&format!("{ahead_ms} 0 0"))
    }

    /// Like [`Clock::set`], as if the machine had slept for that long in total.
    pub fn set_by_sleep(&self, ahead_ms: i64) -> Result<()> {
        self.write(&format!("{ahead_ms} {ahead_ms} 0"))
    }

    /// Like [`Clock::set`], as if a time server had set the clock.
    pub fn set_synchronised(&self, ahead_ms: i64) -> Result<()> {
        self.write(&format!("{ahead_ms} 0 1"))
    }

    fn write(&self, numbers: &str) -> Result<()> {
        // Replace the file atomically, so that a concurrent reader sees either the old or the new offset.
        let next = self.file.with_extension("next");
        fs::write(&next, numbers)?;
        Ok(fs::rename(next, &self.file)?)
    }
}
