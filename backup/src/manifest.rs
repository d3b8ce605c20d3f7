//! The layout of a store, and the manifest that makes a backup complete.
//!
//! | path | content |
//! |---|---|
//! | `manifests/NAME` | The manifest. It is written last. |
//! | `chunks/NAME/HASH` | A chunk that the backup `NAME` wrote. Later backups refer to it while it is unchanged. |
//! | `running/NAME` | Marks a backup that is being written, or was interrupted. |
//! | `log/` | The log archive. |
//! | `claims/` | The latest claims of each history. |
//! | `lost-writes/` | Records of forks, and of archived writes that a cluster has lost. |

use crate::Error;
use crate::keys::hash;
use cluster::meta::Origin;
use serde::{Deserialize, Serialize};
use wire::Bytes;

pub(crate) const MANIFESTS: &str = "manifests";
pub(crate) const CHUNKS: &str = "chunks";
pub(crate) const RUNNING: &str = "running";
pub(crate) const CLAIMS: &str = "claims";
pub(crate) const LOST_WRITES: &str = "lost-writes";

/// The suffix in the name of a backup that was made only because the log archive had a gap.
pub const AFTER_GAP: &str = "-gap";

const MAGIC: &str = "commons-backup";
const VERSION: u32 = 1;

/// How far the clock that dated a backup may be ahead of the clock that reads it.
const CLOCK_TOLERANCE_NS: i64 = 600 * 1_000_000_000;

/// The description of a complete backup. It can be read without the secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    pub name: String,
    /// The id of the cluster, or of its [history](crate::history) if that has forked.
    pub cluster: String,
    /// The point in time that the backup represents, in nanoseconds since 1970.
    pub taken_ns: i64,
    /// The id of the cluster secret that decrypts it.
    pub secret: String,
    /// The encrypted [`Header`].
    pub header: Bytes,
    /// All groups, ordered by id. The first is the meta group, whose id is 0.
    pub groups: Vec<Group>,
    /// The cluster from which this one was restored or recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The fork with which the history began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fork: Option<Fork>,
    /// The log position from which the archive is replayed on top of this backup. It is missing before format 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<LogPosition>,
}

/// Says that a cluster has left its [history](crate::history) to another copy of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// The new id.
    pub history: String,
    /// The former id, under which the other copy writes, and which has the backups from before the fork.
    pub from: String,
    /// When the cluster noticed the other copy, in nanoseconds since 1970. It is a whole number of milliseconds.
    pub noticed_ns: i64,
}

/// The position of a snapshot or restore point in the cluster's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogPosition {
    /// The sum of the groups' log indexes. Indexes only grow within one history, so this number orders snapshots
    /// without a clock.
    pub entries: u64,
    /// How often groups have been rebuilt after losing their quorum, summed over all groups. A rebuild begins a new
    /// history.
    pub rebuilds: u64,
}

/// The rows of one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Group {
    pub chunks: Vec<Chunk>,
    /// Authenticates the list of chunks.
    pub tag: String,
}

/// A reference to a chunk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Chunk {
    /// The name of the backup that wrote it.
    pub backup: String,
    pub hash: String,
    pub bytes: u64,
}

/// The encrypted part of a manifest.
#[derive(Serialize, Deserialize)]
pub struct Header {
    pub(crate) cut: String,
    pub(crate) cluster: String,
    pub(crate) taken_ns: i64,
    pub(crate) groups: usize,
    /// The log index of each group, from format 5 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) indexes: Vec<u64>,
    /// The operator's token.
    pub token: String,
    /// The key under which the secrets in rows are encrypted.
    pub data_key: [u8; 32],
}

impl Fork {
    /// Says where the history came from.
    pub fn lineage(&self) -> String {
        format!("split from {:.8} at {}, because of a clone or rolled-back disks", self.from, second(self.noticed_ns))
    }
}

fn second(ns: i64) -> wire::Rfc3339 {
    wire::Rfc3339(ns.saturating_sub(ns.rem_euclid(1_000_000_000)))
}

impl Chunk {
    pub(crate) fn path(&self) -> String {
        format!("{CHUNKS}/{}/{}", self.backup, self.hash)
    }
}

impl Manifest {
    pub(crate) fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        self.groups.iter().flat_map(|group| &group.chunks)
    }

    /// Says how this backup's cluster is related to those of the `others`, so that a copy is not taken for the original.
    pub fn lineage<'a>(&self, others: impl IntoIterator<Item = &'a Manifest>) -> Option<String> {
        if let Some(fork) = &self.fork {
            return Some(fork.lineage());
        }
        let Some(Origin { cluster, made_ns, recovered }) = &self.origin else {
            let mut origins = others.into_iter().filter_map(|other| other.origin.as_ref());
            return origins.any(|origin| origin.cluster == self.cluster).then(|| "the original".into());
        };
        let how = if *recovered { "recovered" } else { "restored" };
        Some(format!("{how} from {cluster:.8} at {}", second(*made_ns)))
    }

    /// The size of all its chunks.
    pub fn bytes(&self) -> u64 {
        self.chunks().fold(0, |sum, chunk| chunk.bytes.saturating_add(sum))
    }

    /// Returns the size of the chunks that this backup wrote itself, excluding those reused from earlier backups.
    pub fn new_bytes(&self) -> u64 {
        self.chunks().filter(|chunk| chunk.backup == self.name).fold(0, |sum, chunk| chunk.bytes.saturating_add(sum))
    }

    /// The first line has the version and the hash of the rest, which is JSON.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let json = serde_json::to_string(self).expect("a manifest always serializes to JSON") + "\n";
        format!("{MAGIC} {VERSION} {}\n{json}", hash(json.as_bytes())).into_bytes()
    }

    pub(crate) fn decode(name: &str, file: &[u8]) -> Result<Manifest, Error> {
        let damaged = |why: &str| Error::damaged(name, format!("its manifest {why}"));
        let (first, json) = str::from_utf8(file).ok().and_then(|text| text.split_once('\n')).unwrap_or_default();
        let [MAGIC, version, checksum] = first.split(' ').collect::<Vec<_>>()[..] else {
            return Err(damaged("is cut short or is not a manifest"));
        };
        match version.parse::<u32>() {
            Ok(VERSION) if checksum == hash(json.as_bytes()) => {}
            Ok(version) if version > VERSION => return Err(Error::Newer(name.into())),
            _ => return Err(damaged("does not match its checksum")),
        }
        let manifest: Manifest = serde_json::from_str(json).map_err(|why| damaged(&format!("is invalid: {why}")))?;
        if manifest.name != name {
            return Err(damaged("contains a different backup name; was the file renamed?"));
        }
        // These names are used in file paths, so they must be validated.
        if !manifest.chunks().all(|chunk| is_name(&chunk.backup) && is_name(&chunk.hash)) {
            return Err(damaged("names an invalid chunk"));
        }
        Ok(manifest)
    }
}

/// Returns the name for a backup that begins now, such as `20260301T020000Z-3fa91c`.
pub fn new_name(now_ns: i64, random: u32) -> String {
    let second = wire::Rfc3339(now_ns - now_ns.rem_euclid(1_000_000_000)).to_string();
    format!("{}-{:06x}", second.replace(['-', ':'], ""), random & 0xff_ffff)
}

/// Whether a backup is dated in the future, so that its real age is unknown. One of the two clocks is or was wrong.
pub fn is_future(taken_ns: i64, now_ns: i64) -> bool {
    taken_ns.saturating_sub(now_ns) > CLOCK_TOLERANCE_NS
}

/// Whether `text` can be the name of a backup or a chunk. Other files in a store are left alone.
pub(crate) fn is_name(text: &str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}
