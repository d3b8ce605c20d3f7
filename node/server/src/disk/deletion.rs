//! Notices that the data directory was deleted under a running node. Writes to its open files still succeed, so the node
//! would otherwise go on acknowledging writes that no restart can find.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A directory that had files when the node started.
pub struct Watched {
    pub path: PathBuf,
    /// The open directory, which loses its links even if another is created at its path. It is `None` on a file system
    /// that counts no links.
    handle: Option<File>,
}

impl Watched {
    pub fn open(path: PathBuf) -> Option<Watched> {
        let handle = File::open(&path).ok().filter(|handle| !is_unlinked(handle));
        (!has_no_files(&path)).then_some(Watched { path, handle })
    }

    /// Whether the directory was deleted, moved away or emptied. Other errors prove nothing.
    pub fn is_gone(&self) -> bool {
        self.handle.as_ref().is_some_and(is_unlinked) || has_no_files(&self.path)
    }
}

fn is_unlinked(handle: &File) -> bool {
    handle.metadata().is_ok_and(|found| found.nlink() == 0)
}

fn has_no_files(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == ErrorKind::NotFound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(dir: &Path) {
        fs::create_dir_all(dir).unwrap();
        fs::write(dir.join("segment"), "rows").unwrap();
    }

    #[test]
    fn a_directory_is_gone_once_it_is_deleted_emptied_or_replaced() {
        type Change = fn(&Path);
        let cases: [(&str, Change, bool); 4] = [
            ("a new file", |dir| fs::write(dir.join("next"), "").unwrap(), false),
            ("deleted", |dir| fs::remove_dir_all(dir).unwrap(), true),
            ("emptied", |dir| fs::remove_file(dir.join("segment")).unwrap(), true),
            ("replaced", |dir| fs::remove_dir_all(dir).map(|()| create(dir)).unwrap(), true),
        ];
        let dir = std::env::temp_dir().join(format!("commons-deletion-{}", std::process::id()));
        for (case, change, is_gone) in cases {
            create(&dir);
            let watched = Watched::open(dir.clone()).unwrap();
            change(&dir);
            assert_eq!(watched.is_gone(), is_gone, "{case}");
        }
        fs::remove_dir_all(&dir).unwrap();
        assert!(Watched::open(dir).is_none());
    }
}
