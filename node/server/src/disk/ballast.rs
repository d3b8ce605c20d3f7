//! The ballast file, `DIR/ballast`. It reserves disk space while there is enough, and is deleted when the disk is full.
//! Deletes are written to the log too, so they need that space.

use rustix::fs::{FallocateFlags, fallocate};
use std::fs::{self, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

const NAME: &str = "ballast";

/// The ballast file, which may or may not exist.
#[derive(Debug)]
pub struct Ballast {
    path: PathBuf,
    bytes: u64,
}

impl Ballast {
    /// Describes a ballast file of size `bytes`, without creating it.
    pub fn of(data: &Path, bytes: u64) -> Ballast {
        Ballast { path: data.join(NAME), bytes }
    }

    /// Returns how many more bytes of the disk the file will take once it is created.
    pub fn missing(&self) -> u64 {
        self.bytes.saturating_sub(fs::metadata(&self.path).map_or(0, |there| there.len()))
    }

    pub fn is_there(&self) -> bool {
        self.path.exists()
    }

    /// Creates the file and allocates its blocks, because a sparse file would reserve no space.
    pub fn make(&self) -> io::Result<()> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(&self.path)?;
        if file.metadata()?.len() > self.bytes {
            return file.set_len(self.bytes);
        }
        let taken = fallocate(&file, FallocateFlags::empty(), 0, self.bytes.max(1));
        if let Err(error) = taken {
            self.give_back()?;
            return Err(error.into());
        }
        Ok(())
    }

    pub fn give_back(&self) -> io::Result<()> {
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn the_ballast_allocates_disk_blocks_and_releases_them() {
        let dir = std::env::temp_dir().join(format!("commons-ballast-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let ballast = Ballast::of(&dir, 1 << 20);
        assert_eq!((ballast.missing(), ballast.is_there()), (1 << 20, false));
        ballast.give_back().unwrap();
        ballast.make().unwrap();
        assert_eq!(ballast.missing(), 0);
        assert!(fs::metadata(dir.join(NAME)).unwrap().blocks() * 512 >= 1 << 20, "the file should not be sparse");
        ballast.give_back().unwrap();
        assert!(!ballast.is_there());
        fs::remove_dir_all(&dir).unwrap();
    }
}
