//! The fixture that runs the engine test suite on RocksDB. It uses a temporary directory, and simulates a crash by
//! copying the files as they are.

use super::{Presence, Rocks, Settings};
use crate::state::Engine;
use crate::state::suite::Fixture;
use std::fs;
use std::path::Path;
use tempfile::TempDir;

pub fn temp_dir() -> TempDir {
    TempDir::new().expect("cannot create a temporary directory")
}

pub struct OnDisk {
    rocks: Option<Rocks>,
    folder: TempDir,
}

impl OnDisk {
    pub fn new() -> OnDisk {
        let folder = temp_dir();
        OnDisk { rocks: Some(open(folder.path(), Presence::MayCreate)), folder }
    }

    fn rocks(&self) -> &Rocks {
        self.rocks.as_ref().expect("the engine is closed only while it is reopened")
    }

    fn put_stored(&self, key: &[u8], stored: &[u8]) {
        self.rocks().db.put_opt(key, stored, &self.rocks().unlogged).expect("written");
        self.rocks().rows.write().clear();
    }

    fn stored(&self, key: &[u8]) -> Vec<u8> {
        self.rocks().write_pending().expect("written");
        self.rocks().db.get(key).expect("read").expect("the row must exist")
    }
}

impl Fixture for OnDisk {
    fn engine(&self) -> &dyn Engine {
        self.rocks()
    }

    fn reopen(&mut self) {
        self.rocks = None;
        self.rocks = Some(open(self.folder.path(), Presence::MustExist));
    }

    fn crash(&mut self) {
        // The files as they are now are what `kill -9` would leave. A running compaction may delete files during the
        // copy, so the copy is retried.
        let copied = (0..20).find_map(|_| {
            let copy = temp_dir();
            copy_files(self.folder.path(), copy.path()).ok()?;
            let rocks = Rocks::open(copy.path(), Presence::MustExist, &Settings::default()).ok()?;
            Some((rocks, copy))
        });
        let (rocks, copy) = copied.expect("20 attempts gave no consistent copy of the files");
        self.rocks = Some(rocks);
        self.folder = copy;
    }

    fn flip(&mut self, key: &[u8], bit: u64) {
        let mut stored = self.stored(key);
        stored[(bit / 8) as usize] ^= 1 << (bit % 8);
        self.put_stored(key, &stored);
    }

    fn misdirect(&mut self, key: &[u8], other: &[u8]) {
        self.put_stored(key, &self.stored(other));
    }
}

pub fn open(folder: &Path, presence: Presence) -> Rocks {
    Rocks::open(folder, presence, &Settings::default()).expect("opened")
}

pub fn copy_files(from: &Path, to: &Path) -> std::io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_name() != "LOCK" {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}
