//! A store in a directory of this machine.

use super::{File, Store};
use crate::Error;
use bytes::Bytes;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::{fmt, fs};

/// A directory, which the first write creates. Only its owner can read the files.
#[derive(Debug)]
pub struct Directory {
    root: PathBuf,
}

impl Directory {
    pub fn new(root: impl Into<PathBuf>) -> Directory {
        Directory { root: root.into() }
    }

    /// Runs `work` on a file's absolute path, on a thread that may block.
    async fn run<T: Send + 'static>(
        &self,
        verb: &str,
        path: &str,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Error> {
        let path = self.root.join(path);
        let relative = path.clone();
        let done = tokio::task::spawn_blocking(move || work(&std::path::absolute(relative)?)).await;
        done.unwrap_or_else(|panic| Err(io::Error::other(panic)))
            .map_err(|why| Error::Store(failure(verb, &path, &why)))
    }
}

fn failure(verb: &str, path: &Path, why: &io::Error) -> String {
    let remedy = match why.kind() {
        ErrorKind::ReadOnlyFilesystem => {
            ". Under systemd a node may write only its data directory: add ReadWritePaths= with the backup directory \
             (systemctl edit commons), and restart the node"
        }
        _ => "",
    };
    format!("cannot {verb} {}: {why}{remedy}", path.display())
}

#[async_trait::async_trait]
impl Store for Directory {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        // The name is random, because other tasks and other nodes may write the same file at the same time.
        let suffix = format!("{:016x}.partial", RandomState::new().hash_one(path));
        self.run("write", path, move |path| {
            let temporary = path.with_extension(suffix);
            write(&temporary, path, &data).inspect_err(|_| _ = fs::remove_file(&temporary))
        })
        .await
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        self.run("read", path, |path| Ok(if_found(fs::read(path))?.map(Bytes::from))).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        self.list_after(folder, "").await
    }

    async fn list_after(&self, folder: &str, name: &str) -> Result<Vec<File>, Error> {
        let (prefix, after) = (folder.to_string(), format!("{folder}/{name}"));
        self.run("list", folder, move |path| {
            let mut files = Vec::new();
            walk(path, &prefix, &after, &mut files).map(|()| files)
        })
        .await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        let is_chunk = path.matches('/').count() > 1;
        self.run("delete", path, move |path| {
            if_found(fs::remove_file(path))?;
            match is_chunk {
                // Removing the directory succeeds only once the backup's last chunk is deleted.
                true => _ = fs::remove_dir(parent(path)),
                // Make the deletion durable, so that a manifest cannot reappear after a crash when its chunks are gone.
                false => _ = if_found(sync(parent(path)))?,
            }
            Ok(())
        })
        .await
    }
}

fn write(temporary: &Path, path: &Path, data: &[u8]) -> io::Result<()> {
    create_directory(parent(path))?;
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(temporary)?;
    file.write_all(data)?;
    file.sync_all()?;
    fs::rename(temporary, path)?;
    sync(parent(path))
}

fn create_directory(path: &Path) -> io::Result<()> {
    if path.exists() {
        return Ok(());
    }
    create_directory(parent(path))?;
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    sync(parent(path))
}

fn walk(directory: &Path, prefix: &str, after: &str, files: &mut Vec<File>) -> io::Result<()> {
    for entry in if_found(fs::read_dir(directory))?.into_iter().flatten() {
        let entry = entry?;
        let path = format!("{prefix}/{}", entry.file_name().to_string_lossy());
        if path.as_str() <= after {
            continue;
        }
        match if_found(entry.metadata())? {
            Some(about) if about.is_dir() => walk(&entry.path(), &path, after, files)?,
            Some(about) => {
                files.push(File { path, bytes: about.len(), modified_ns: about.mtime().saturating_mul(1_000_000_000) })
            }
            None => {}
        }
    }
    Ok(())
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("/"))
}

fn sync(directory: &Path) -> io::Result<()> {
    fs::File::open(directory)?.sync_all()
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl fmt::Display for Directory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.root.display().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The archiver and the schedule each open the store, and both record a fork when they notice it.
    #[tokio::test]
    async fn writers_that_opened_the_store_separately_can_write_one_file_at_once() {
        let folder = tempfile::tempdir().unwrap();
        for _ in 0..20 {
            let stores = [0; 4].map(|_| Directory::new(folder.path()));
            let writes = stores.iter().map(|store| store.put("lost-writes/a/1-b", Bytes::from_static(b"text")));
            futures::future::try_join_all(writes).await.unwrap();
            assert_eq!(stores[0].get("lost-writes/a/1-b").await.unwrap().unwrap(), "text");
        }
    }

    #[tokio::test]
    async fn only_the_error_of_a_read_only_directory_names_the_setting_of_systemd() {
        let store = Directory::new("/mnt/backups");
        for (kind, is_named) in [(ErrorKind::ReadOnlyFilesystem, true), (ErrorKind::StorageFull, false)] {
            let error = store.run("write", "a", move |_| Err::<(), _>(kind.into())).await.unwrap_err().to_string();
            assert!(error.contains("cannot write /mnt/backups/a"), "{error}");
            assert_eq!(error.contains("ReadWritePaths="), is_named, "{error}");
        }
    }
}
