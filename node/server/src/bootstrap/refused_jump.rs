//! The file in which a node records a jump of its wall clock that it has refused (P13). The groups cannot hold that
//! record, because a node sets its clock before it has replayed their logs.

use cluster::skew::RefusedJump;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

const FILE: &str = "refused-jump";
/// A lag shrinks by half a second in this time, after which the file is written again.
const REFRESH_NS: u64 = 10_000_000_000;

pub struct JumpFile {
    dir: PathBuf,
    saved: Mutex<Option<RefusedJump>>,
}

impl JumpFile {
    /// Returns the file of a data directory, and what it holds.
    pub fn open(dir: &Path) -> io::Result<(JumpFile, Option<RefusedJump>)> {
        let path = dir.join(FILE);
        let damaged = |_| io::Error::other(format!("{} is damaged; check the clock, and delete it", path.display()));
        let saved = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            content => Some(serde_json::from_slice(&content?).map_err(damaged)?),
        };
        Ok((JumpFile { dir: dir.into(), saved: Mutex::new(saved) }, saved))
    }

    /// Writes or deletes the file, unless it is up to date.
    pub fn update(&self, jump: Option<RefusedJump>) -> io::Result<()> {
        let mut saved = self.saved.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.dir.join(FILE);
        match (*saved, jump) {
            (None, None) => return Ok(()),
            (Some(old), Some(new)) if old.wall_ns.abs_diff(new.wall_ns) < REFRESH_NS => return Ok(()),
            (Some(_), None) => match fs::remove_file(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            },
            (_, Some(new)) => {
                let draft = path.with_extension("new");
                let mut file = fs::File::create(&draft)?;
                file.write_all(&serde_json::to_vec(&new)?)?;
                file.sync_all()?;
                fs::rename(&draft, &path)?;
            }
        }
        fs::File::open(&self.dir)?.sync_all()?;
        *saved = jump;
        Ok(())
    }
}
