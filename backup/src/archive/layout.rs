//! The stored format of the log archive.
//!
//! A span is one or more *parts*, each a file `log/CLUSTER/CHAIN/SPAN-PART`. The names alone say what can be restored,
//! so listing and pruning need no secret. No file is ever overwritten with other content, so two nodes that both
//! believe they should archive do no harm.

use crate::chunk::{COMPRESSION_LEVEL, part};
use crate::keys::{Content, Keys, hash};
use crate::manifest::{LogPosition, Manifest, is_name};
use bytes::Bytes;
use cluster::runtime::marks_in;
use serde::{Deserialize, Serialize};
use storage::replica::Rows;
use xxhash_rust::xxh3::Xxh3;

pub(crate) const LOG: &str = "log";
/// Restore points are dated in whole milliseconds, so that restoring to a point's printed time selects that point.
pub(crate) const MS: i64 = 1_000_000;
/// How far the clocks that date backups and points may differ.
pub(crate) const SKEW_NS: i64 = 5_000 * MS;
const CHECKSUM_BYTES: usize = 64;

/// The log position of one group at a restore point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Position {
    pub index: u64,
    /// How often the group has been rebuilt after losing its quorum. A rebuilt group reuses log indexes.
    pub rebuilds: u64,
    /// The [`marks_hash`] of the rows, against which a restore checks its result.
    pub marks: Option<u64>,
    /// The hash of the entry at `index`, if it has been archived. It shows whether a log still has the same history.
    pub entry: Option<u64>,
}

/// Summarises the positions of all groups.
pub(crate) fn summary(groups: &[Position]) -> LogPosition {
    let (entries, rebuilds) = (groups.iter().map(|at| at.index).sum(), groups.iter().map(|at| at.rebuilds).sum());
    LogPosition { entries, rebuilds }
}

/// Hashes a group's fencing marks, which record the last log entry that was applied for each service.
pub(crate) fn marks_hash(rows: &Rows<'_>) -> Result<u64, storage::replica::Error> {
    let mut hash = Xxh3::new();
    for (writer, mark) in marks_in(rows)? {
        hash.update(writer.as_bytes());
        [mark.epoch, mark.n, mark.now_ns as u64].iter().for_each(|number| hash.update(&number.to_le_bytes()));
    }
    Ok(hash.digest())
}

/// The properties of a chain (an unbroken series of archived entries) that are encoded in the path of its folder.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Chain {
    pub cluster: String,
    /// The time of its first point.
    pub start_ns: i64,
    pub start: LogPosition,
    /// The id of the cluster secret that decrypts it.
    pub secret: String,
}

/// The properties of a span (the entries between two restore points) that are encoded in the names of its files. Spans
/// sort by where they end.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Span {
    /// [`LogPosition::entries`] at its end.
    pub to: u64,
    /// The time of the point at its end.
    pub point_ns: i64,
    pub from: u64,
    /// Distinguishes between several attempts to write the same span.
    pub id: u32,
}

/// The parsed path of a part, which is one file of a span.
pub(crate) struct PartName {
    pub chain: Chain,
    pub span: Span,
    pub number: u64,
    pub is_last: bool,
}

impl Chain {
    /// Returns the backup's [`LogPosition::entries`], if it was taken in this chain's history and after its start.
    pub(crate) fn base(&self, backup: &Manifest) -> Option<u64> {
        let at = backup.log.filter(|at| at.rebuilds == self.start.rebuilds && at.entries >= self.start.entries)?;
        let is_later = backup.taken_ns.saturating_add(SKEW_NS) >= self.start_ns;
        (is_later && backup.cluster == self.cluster && backup.secret == self.secret).then_some(at.entries)
    }

    pub(crate) fn folder(&self) -> String {
        let Chain { cluster, start, secret, start_ns } = self;
        format!("{LOG}/{cluster}/{}-{}-{}-{secret}", start_ns / MS, start.entries, start.rebuilds)
    }

    pub(crate) fn path(&self, span: &Span, number: u64, is_last: bool) -> String {
        let Span { to, from, id, point_ns } = span;
        let last = if is_last { "-last" } else { "" };
        format!("{}/{}-{from}-{to}-{id:08x}-{number}{last}", self.folder(), point_ns / MS)
    }
}

impl PartName {
    /// Returns `None` for a file that the archive did not write.
    pub(crate) fn parse(path: &str) -> Option<PartName> {
        let [LOG, cluster, folder, file] = path.split('/').collect::<Vec<_>>()[..] else { return None };
        let (file, is_last) = file.strip_suffix("-last").map_or((file, false), |file| (file, true));
        let [start_ms, entries, rebuilds, secret] = folder.split('-').collect::<Vec<_>>()[..] else { return None };
        let [point_ms, from, to, id, number] = file.split('-').collect::<Vec<_>>()[..] else { return None };
        let time = |ms: &str| ms.parse::<i64>().ok()?.checked_mul(MS);
        let start = LogPosition { entries: entries.parse().ok()?, rebuilds: rebuilds.parse().ok()? };
        let chain = Chain { cluster: cluster.into(), start_ns: time(start_ms)?, start, secret: secret.into() };
        let id = u32::from_str_radix(id, 16).ok()?;
        let span = Span { to: to.parse().ok()?, point_ns: time(point_ms)?, from: from.parse().ok()?, id };
        let number = number.parse().ok()?;
        (is_name(cluster) && chain.path(&span, number, is_last) == path).then_some(PartName {
            chain,
            span,
            number,
            is_last,
        })
    }
}

/// Describes the log entries in a part (one file of the archive).
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Index {
    /// The part's own path, so that its name is authenticated too.
    pub path: String,
    pub runs: Vec<Run>,
    /// The restore point that follows these entries. It is empty unless this is the last file before that point.
    pub point: Vec<Position>,
}

/// Consecutive entries of one group.
#[derive(Serialize, Deserialize)]
pub(crate) struct Run {
    pub group: u64,
    /// The index before the first entry.
    pub after: u64,
    pub count: u64,
}

/// Appends an entry, preceded by its length.
pub(crate) fn pack(entry: &[u8], packed: &mut Vec<u8>) {
    packed.extend_from_slice(&(entry.len() as u32).to_le_bytes());
    packed.extend_from_slice(entry);
}

/// Returns the contents of an archive file. `packed` holds the entries of all runs in `index`.
pub(crate) fn encode(index: &Index, packed: &[u8], keys: &Keys) -> Result<Bytes, String> {
    let mut plain = Vec::new();
    pack(&serde_json::to_vec(index).expect("an index always serializes to JSON"), &mut plain);
    plain.extend_from_slice(packed);
    let compressed = zstd::bulk::compress(&plain, COMPRESSION_LEVEL).map_err(|error| error.to_string())?;
    let encrypted = keys.encrypt(Content::Log, compressed);
    Ok([hash(&encrypted).as_bytes(), &encrypted].concat().into())
}

/// Verifies the checksum of an archive file, which needs no secret, and returns the encrypted data after the checksum.
pub(crate) fn checked(file: &[u8]) -> Option<&[u8]> {
    let (checksum, encrypted) = file.split_at_checked(CHECKSUM_BYTES)?;
    (checksum == hash(encrypted).as_bytes()).then_some(encrypted)
}

/// Returns `None` unless [`encode`] wrote the file under these keys for this path.
pub(crate) fn decode(path: &str, file: &[u8], keys: &Keys) -> Option<(Index, Vec<Bytes>)> {
    let compressed = keys.decrypt(Content::Log, file.get(CHECKSUM_BYTES..)?)?;
    let mut plain = crate::chunk::decompress(&compressed)?;
    let index: Index = serde_json::from_slice(&part(&mut plain)?).ok()?;
    let count: u64 = index.runs.iter().map(|run| run.count).sum();
    let entries = (0..count).map(|_| part(&mut plain)).collect::<Option<_>>()?;
    (index.path == path && plain.is_empty()).then_some((index, entries))
}
