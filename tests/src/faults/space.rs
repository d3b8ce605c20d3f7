//! Small and read-only disks, in a mount namespace that is removed when its test ends.

use anyhow::{Context, Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// A mount that is visible only to the processes that enter its namespace.
#[derive(Debug)]
pub struct Namespace {
    holder: Child,
}

impl Namespace {
    /// Mounts an in-memory file system of `bytes` bytes at `at`.
    pub fn small_disk(at: &Path, bytes: u64) -> Result<Namespace> {
        Namespace::hold(&format!("mount -t tmpfs -o size={bytes} none \"$1\""), at)
    }

    /// Makes `at` read-only.
    pub fn read_only(at: &Path) -> Result<Namespace> {
        Namespace::hold("mount --bind \"$1\" \"$1\" && mount -o remount,ro,bind \"$1\"", at)
    }

    /// Starts a process that holds the mount. It ends with the test, when its stdin is closed.
    fn hold(mount: &str, at: &Path) -> Result<Namespace> {
        let script = format!("{mount} && echo held && exec cat >/dev/null");
        let mut command = Command::new("unshare");
        command.args(["-m", "sh", "-c", &script, "sh"]).arg(at).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut holder = command.spawn().context("cannot run unshare (package util-linux)")?;
        let mut line = String::new();
        BufReader::new(holder.stdout.take().context("unshare has no stdout pipe")?).read_line(&mut line)?;
        ensure!(line == "held\n", "the mount failed: this test needs root and mount namespaces");
        Ok(Namespace { holder })
    }

    /// The command prefix that runs a program in the namespace, for [`crate::Setup::under`].
    pub fn enter(&self) -> Vec<OsString> {
        ["nsenter", "-m", "-t", &self.holder.id().to_string(), "--"].map(Into::into).to_vec()
    }

    /// Returns the path by which a process outside the namespace reaches `path`.
    pub fn path(&self, path: &Path) -> PathBuf {
        let root = format!("/proc/{}/root", self.holder.id());
        Path::new(&root).join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Writes to `file` until only `left` bytes are free.
    pub fn fill(&self, file: &Path, left: u64) -> Result<()> {
        let path = self.path(file);
        let block = vec![0x5a; 64 << 10];
        let mut bytes = fs::read(&path).unwrap_or_default().len() as u64;
        let out = fs::OpenOptions::new().create(true).append(true).open(&path)?;
        while let Ok(n @ 1..) = std::io::Write::write(&mut &out, &block) {
            bytes += n as u64;
        }
        Ok(out.set_len(bytes.saturating_sub(left))?)
    }

    /// Frees the space that [`Namespace::fill`] took.
    pub fn empty(&self, file: &Path) -> Result<()> {
        Ok(fs::remove_file(self.path(file))?)
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        let _ = self.holder.kill();
        let _ = self.holder.wait();
    }
}
