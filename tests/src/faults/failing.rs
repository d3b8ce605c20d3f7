//! Makes a node's disk calls fail with a preloaded library, which is compiled from `failing.c` when a test needs it.

use crate::Setup;
use anyhow::{Context, Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The kind of system call that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    Sync,
    Write,
    Rename,
}

impl Call {
    fn name(self) -> &'static str {
        match self {
            Call::Sync => "sync",
            Call::Write => "write",
            Call::Rename => "rename",
        }
    }
}

/// Which of the matching calls fail, counted from when the fault is armed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailingCalls {
    /// Only the nth call fails. Later calls succeed, as they do once the kernel has cleared a write error.
    Only(u32),
    From(u32),
}

/// A disk fault that has no effect until it is armed.
#[derive(Debug)]
pub struct Failing {
    arm: PathBuf,
}

impl Failing {
    /// Configures a node so that, once the fault is armed, `call` fails with `errno` on files below `under`, a path
    /// within the data directory.
    pub fn on(setup: Setup, under: &str, call: Call, which: FailingCalls, errno: i32) -> Result<(Setup, Failing)> {
        let arm = setup.folder().join("armed");
        let (nth, all) = match which {
            FailingCalls::Only(nth) => (nth, false),
            FailingCalls::From(nth) => (nth, true),
        };
        let mut setup = preloaded(setup, under)?
            .env("FAIL_CALL", call.name())
            .env("FAIL_NTH", nth.to_string())
            .env("FAIL_ERRNO", errno.to_string())
            .env("FAIL_ARM", &arm);
        if all {
            setup = setup.env("FAIL_ALL", "1");
        }
        Ok((setup, Failing { arm }))
    }

    /// Makes each of a node's syncs take `us` microseconds longer, for tests that depend on the speed of the disk.
    pub fn slow(setup: Setup, under: &str, us: u32) -> Result<Setup> {
        Ok(preloaded(setup, under)?.env("SLOW_SYNC_US", us.to_string()))
    }

    /// Makes every `nth` sync of a node's log take `us` microseconds longer, for as long as the fault is armed.
    pub fn slowing(setup: Setup, nth: u32, us: u32) -> Result<(Setup, Failing)> {
        let arm = setup.folder().join("armed");
        let setup = Failing::slow(setup, "log", us)?.env("FAIL_CALL", "slow").env("FAIL_NTH", nth.to_string());
        Ok((setup.env("FAIL_ARM", &arm), Failing { arm }))
    }

    /// Returns the environment variables that kill a command at its nth `call` on a file below `under`. The preloaded
    /// library is built in `folder`.
    pub fn killing(folder: &Path, under: &Path, call: Call, nth: u32) -> Result<Vec<(&'static str, OsString)>> {
        let library = library(folder, "failing", include_str!("failing.c"))?;
        Ok(vec![
            ("FAIL_UNDER", under.canonicalize()?.into()),
            ("FAIL_CALL", call.name().into()),
            ("FAIL_NTH", nth.to_string().into()),
            // This file already exists, so the fault is armed from the start.
            ("FAIL_ARM", library.clone().into()),
            ("LD_PRELOAD", library.into()),
        ])
    }

    /// Makes a node's syncs of files below `under` wait for as long as the fault is armed.
    pub fn hanging(setup: Setup, under: &Path) -> Result<(Setup, Failing)> {
        let (library, arm) =
            (library(setup.folder(), "failing", include_str!("failing.c"))?, setup.folder().join("armed"));
        let setup = setup.env("LD_PRELOAD", library).env("FAIL_UNDER", under).env("FAIL_CALL", "hang");
        Ok((setup.env("FAIL_ARM", &arm), Failing { arm }))
    }

    pub fn disarm(&self) -> Result<()> {
        Ok(fs::remove_file(&self.arm)?)
    }

    pub fn arm(&self) -> Result<()> {
        Ok(fs::write(&self.arm, "")?)
    }
}

fn preloaded(setup: Setup, under: &str) -> Result<Setup> {
    let library = library(setup.folder(), "failing", include_str!("failing.c"))?;
    // The kernel reports paths with symbolic links resolved, and /tmp may be a link.
    fs::create_dir_all(&setup.data)?;
    let under = setup.data.canonicalize()?.join(under);
    Ok(setup.env("LD_PRELOAD", library).env("FAIL_UNDER", under))
}

/// Compiles C source to a shared library that can be preloaded.
pub(super) fn library(folder: &Path, name: &str, text: &str) -> Result<PathBuf> {
    let (source, library) = (folder.join(format!("{name}.c")), folder.join(format!("{name}.so")));
    fs::write(&source, text)?;
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).arg(&source).arg("-ldl");
    let output = cc.output().context("cannot run cc to compile the preloaded library: install gcc")?;
    ensure!(output.status.success(), "cc: {}", String::from_utf8_lossy(&output.stderr));
    Ok(library)
}
