//! The format of the file. Each line is a checksum in hexadecimal, a space, and an [`Entry`] as JSON. A later line for the
//! same trace replaces an earlier one.
//!
//! A line that is torn or damaged costs only itself. The checksum also covers the cluster's id, so a new cluster in the
//! same directory reads nothing of the old one. The file is never synced: its writes survive the end of the process, and
//! a sync could delay those of the write-ahead log.

use actors::requests::SavedTrace;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use wire::ids::ClusterId;

const FILE: &str = "requests";
const DRAFT: &str = "requests.new";
/// The file never grows beyond this size.
pub(super) const BYTES_MAX: usize = 16 << 20;

/// One saved trace.
#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub account: String,
    /// When the account had been created or last erased, at the time at which the trace was saved.
    pub epoch: i64,
    pub trace: SavedTrace,
}

pub(super) struct LineFile {
    dir: PathBuf,
    cluster: ClusterId,
    /// The size of the file.
    pub bytes: usize,
}

impl LineFile {
    pub fn new(dir: &Path, cluster: ClusterId) -> LineFile {
        LineFile { dir: dir.into(), cluster, bytes: 0 }
    }

    pub fn path(&self) -> PathBuf {
        self.dir.join(FILE)
    }

    fn checksum(&self, json: &[u8]) -> String {
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&self.cluster.0);
        hasher.update(json);
        format!("{:08x} ", hasher.finalize())
    }

    pub fn encode(&self, entry: &Entry) -> Vec<u8> {
        let json = serde_json::to_vec(entry).expect("numbers and strings always encode");
        [self.checksum(&json).as_bytes(), &json, b"\n"].concat()
    }

    fn decode(&self, line: &[u8]) -> Option<Entry> {
        let (checksum, json) = line.strip_suffix(b"\n")?.split_at_checked(9)?;
        (checksum == self.checksum(json).as_bytes()).then(|| serde_json::from_slice(json).ok())?
    }

    /// Passes each intact entry to `visit`, and returns the number of the other lines.
    pub fn read(&mut self, mut visit: impl FnMut(Entry)) -> io::Result<usize> {
        remove(&self.dir.join(DRAFT))?;
        let mut content = Vec::new();
        self.bytes = match File::open(self.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
            // One more byte makes the last line of a file that is too large count as damaged.
            file => file?.take(BYTES_MAX as u64 + 1).read_to_end(&mut content)?,
        };
        let mut damaged = 0;
        for line in content.split_inclusive(|byte| *byte == b'\n') {
            match self.decode(line) {
                Some(entry) => visit(entry),
                None => damaged += 1,
            }
        }
        Ok(damaged)
    }

    pub fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        OpenOptions::new().append(true).create(true).mode(0o600).open(self.path())?.write_all(lines)?;
        self.bytes += lines.len();
        Ok(())
    }

    /// Replaces the content atomically.
    pub fn replace(&mut self, lines: &[u8]) -> io::Result<()> {
        if lines.is_empty() {
            return self.remove();
        }
        let draft = self.dir.join(DRAFT);
        remove(&draft)?;
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&draft)?;
        if let Err(error) = file.write_all(lines).and_then(|()| fs::rename(&draft, self.path())) {
            // The draft may have taken the last free space.
            return remove(&draft).and(Err(error));
        }
        self.bytes = lines.len();
        Ok(())
    }

    pub fn remove(&mut self) -> io::Result<()> {
        remove(&self.path())?;
        self.bytes = 0;
        remove(&self.dir.join(DRAFT))
    }
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
