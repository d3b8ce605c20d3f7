//! Makes a node's disk calls fail with a preloaded library, which is compiled from `failing.c` when a test needs it.

use crate::Setup;
use anyhow::{Context, Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Which calls.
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

/// How many of them, counted from arming.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Which {
    /// Only the nth: later ones work again, as after a fault that the kernel has forgotten.
    Only(u32),
    From(u32),
}

/// A fault that waits to be armed.
#[derive(Debug)]
pub struct Failing {
    arm: PathBuf,
}

impl Failing {
    /// Has the node that is set up here fail `call`s on files below `under` (within its folder) with `errno`, once armed.
    pub fn on(setup: Setup, under: &str, call: Call, which: Which, errno: i32) -> Result<(Setup, Failing)> {
        let arm = setup.folder().join("armed");
        let (nth, all) = match which {
            Which::Only(nth) => (nth, false),
            Which::From(nth) => (nth, true),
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

    /// A disk whose syncs take `us` microseconds longer: for what depends on how slow disks are.
    pub fn slow(setup: Setup, under: &str, us: u32) -> Result<Setup> {
        Ok(preloaded(setup, under)?.env("SLOW_SYNC_US", us.to_string()))
    }

    /// The environment of a command that is killed at the nth such call on a file below `under`. `folder`: where the
    /// library may lie.
    pub fn killing(folder: &Path, under: &Path, call: Call, nth: u32) -> Result<Vec<(&'static str, OsString)>> {
        let library = library(folder, "failing", include_str!("failing.c"))?;
        Ok(vec![
            ("FAIL_UNDER", under.canonicalize()?.into()),
            ("FAIL_CALL", call.name().into()),
            ("FAIL_NTH", nth.to_string().into()),
            // Armed from the start.
            ("FAIL_ARM", library.clone().into()),
            ("LD_PRELOAD", library.into()),
        ])
    }

    pub fn arm(&self) -> Result<()> {
        Ok(fs::write(&self.arm, "")?)
    }
}

fn preloaded(setup: Setup, under: &str) -> Result<Setup> {
    let library = library(setup.folder(), "failing", include_str!("failing.c"))?;
    // The kernel tells paths without links; /tmp may be one.
    fs::create_dir_all(&setup.data)?;
    let under = setup.data.canonicalize()?.join(under);
    Ok(setup.env("LD_PRELOAD", library).env("FAIL_UNDER", under))
}

/// C compiled to what can be preloaded.
pub(super) fn library(folder: &Path, name: &str, text: &str) -> Result<PathBuf> {
    let (source, library) = (folder.join(format!("{name}.c")), folder.join(format!("{name}.so")));
    fs::write(&source, text)?;
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).arg(&source).arg("-ldl");
    let output = cc.output().context("cc compiles what is preloaded into a node: install gcc")?;
    ensure!(output.status.success(), "cc: {}", String::from_utf8_lossy(&output.stderr));
    Ok(library)
}
