//! The endpoints of the system service `_` with which a client copies a backup out of a cluster. Everything that they
//! return about the cluster's data is encrypted.

use wire::{Bytes, Endpoint, Error, Format, Reason, Request};

/// No consistent snapshot could be taken, because a group changed during the attempt or has no leader. Nothing was
/// changed.
pub const NO_CUT: Reason = Reason::unavailable("no_cut");
/// The node has restarted, or has released the snapshot because nobody read it. The backup must begin again.
pub const CUT_GONE: Reason = Reason::conflict("cut_gone");
/// The operator's copy of the secret is not the one under which backups are now encrypted.
pub const OTHER_SECRET: Reason = Reason::conflict("other_secret");

macro_rules! endpoints {
    ($($since:ident $name:literal: $request:ty => $response:ty;)*) => {
        $(impl Request for $request {
            type Response = $response;
            type Kind = wire::endpoint::kind::Handler;
            const SERVICE: &'static str = "_";
            const ENDPOINT: &'static str = $name;
            const SINCE: Format = Format::$since;
        })*

        /// The endpoints, for the catalogue.
        pub fn endpoints() -> Vec<Endpoint> {
            vec![$(Endpoint::of::<$request>()),*]
        }
    };
}

endpoints! {
    V4 "BeginBackup": BeginBackupRequest => BackupCut;
    V4 "ReadBackup": ReadBackupRequest => BackupChunk;
    V4 "EndBackup": EndBackupRequest => EndBackupResponse;
    V4 "Resume": ResumeRequest => ResumeResponse;
    V5 "FailBackup": FailBackupRequest => BackupsRecorded;
    V5 "ConfirmBackups": ConfirmBackupsRequest => BackupsRecorded;
    V6 "ReadBackupBatch": ReadBackupBatchRequest => BackupBatch;
    V7 "ClaimBackups": ClaimBackupsRequest => BackupClaim;
    V7 "CheckClaims": CheckClaimsRequest => BackupHistory;
}

/// Something that calls these endpoints: a client, or a node itself.
pub trait Cluster: Sync {
    fn call<R: Request>(&self, request: R) -> impl Future<Output = Result<R::Response, Error>> + Send;

    /// The format that the cluster writes, which decides what may be called.
    fn active_format(&self) -> Format;
}

wire::api_types! {
    /// Takes a consistent snapshot of all groups, which is called a cut. `commons backup create` calls this.
    pub struct BeginBackupRequest {}

    /// A consistent snapshot of all groups. Nodes hold it until `EndBackup`, or until it has not been read for two
    /// minutes.
    pub struct BackupCut {
        /// The id of the snapshot.
        pub cut: String,
        /// The id of the cluster, or of its history if that has forked.
        pub cluster: String,
        /// When the snapshot was taken, in nanoseconds since 1970.
        pub taken_ns: i64,
        /// The id of the cluster secret that decrypts the backup.
        pub secret: String,
        /// The encrypted header of the backup.
        pub header: Bytes,
        /// All groups, in order.
        pub groups: Vec<BackupGroup>,
        /// The sum of the groups' log indexes, which is the snapshot's position in the log archive. It is 0 before
        /// format 5.
        pub entries: u64,
        /// How often groups have been rebuilt after losing their quorum, summed over all groups.
        pub rebuilds: u64,
        /// Where the cluster came from, if it was restored or recovered.
        pub origin: Option<BackupOrigin>,
        /// The history that must be claimed before the snapshot is stored. It is missing before format 7.
        pub history: Option<BackupHistory>,
    }

    /// The id under which a cluster stores its backups. It is the cluster's id until the cluster forks, which it does
    /// when it finds the backups of another copy of itself.
    pub struct BackupHistory {
        /// The id.
        pub id: String,
        /// The id before the last fork, or an empty string.
        pub forked_from: String,
        /// When the cluster forked, in nanoseconds since 1970.
        pub forked_ns: i64,
    }

    /// Issues a claim. The caller stores it beside the backups, where it shows other copies of the cluster that this
    /// one has written there.
    pub struct ClaimBackupsRequest {}

    /// A claim that the cluster has recorded.
    pub struct BackupClaim {
        /// The name of its file.
        pub name: String,
    }

    /// Returns the cluster's history. The cluster first forks if it has not issued one of these claims.
    pub struct CheckClaimsRequest {
        /// The history to which the claims belong. They are ignored unless it is the current one.
        pub history: String,
        /// The names of the claims.
        pub claims: Vec<String>,
    }

    /// The cluster from which another was restored or recovered.
    pub struct BackupOrigin {
        /// The id of that cluster.
        pub cluster: String,
        /// When the new cluster was made, in nanoseconds since 1970.
        pub made_ns: i64,
        /// Whether it was recovered from a lost quorum, and not restored from a backup.
        pub recovered: bool,
    }

    /// One group's part of the snapshot.
    pub struct BackupGroup {
        /// The group's id.
        pub group: u64,
        /// The node that holds its rows.
        pub node: u64,
        /// The estimated size of its rows.
        pub bytes: u64,
    }

    /// Reads one chunk of a snapshot. A group's chunks are read in order, and the latest one can be read again.
    pub struct ReadBackupRequest {
        /// The id of the snapshot.
        pub cut: String,
        /// The group's id.
        pub group: u64,
        /// The node that holds the group's rows.
        pub node: u64,
        /// The number of the chunk, from 0.
        pub chunk: u64,
        /// Leaves out the data, for a caller that may have the chunk already.
        pub hash_only: bool,
    }

    /// One chunk of a snapshot.
    pub struct BackupChunk {
        /// The SHA-256 hash of the data, in hexadecimal.
        pub hash: String,
        /// The size of the data.
        pub bytes: u64,
        /// The encrypted rows.
        pub data: Bytes,
        /// Set on a group's last chunk. It authenticates the list of the group's chunks.
        pub tag: String,
    }

    /// Like `ReadBackup`, for about 2 MiB of consecutive chunks. The latest batch can be read again.
    pub struct ReadBackupBatchRequest {
        /// The first chunk. Its `hash_only` applies to the whole batch.
        pub first: ReadBackupRequest,
        /// The numbers of the chunks whose data is returned despite `hash_only`.
        pub with_data: Vec<u64>,
    }

    /// Consecutive chunks of one group.
    pub struct BackupBatch {
        /// At least one chunk.
        pub chunks: Vec<BackupChunk>,
    }

    /// Releases a snapshot, and records the backup if it was completed.
    pub struct EndBackupRequest {
        /// The id of the snapshot.
        pub cut: String,
        /// The name of the completed backup. Empty if it failed.
        pub name: String,
        /// When the snapshot was taken, as `BeginBackup` returned it.
        pub taken_ns: i64,
        /// Whether the schedule made the backup.
        pub scheduled: bool,
    }

    /// The snapshot is released.
    pub struct EndBackupResponse {}

    /// Records that a backup failed, so that `Doctor` reports it until one succeeds.
    pub struct FailBackupRequest {
        /// Why it failed. The first 500 characters are kept.
        pub why: String,
    }

    /// Records that the operator has saved the cluster secret, or has checked the location of scheduled backups.
    /// `commons backup confirm` calls this.
    pub struct ConfirmBackupsRequest {
        /// The ids of the secrets that the operator has saved. If there are any, the current secret must be among them.
        pub secrets: Vec<String>,
        /// Confirms that the location of scheduled backups is correct, although earlier backups are missing there.
        pub place: bool,
    }

    /// The cluster has recorded the failure or the confirmation.
    pub struct BackupsRecorded {}

    /// Starts the timers, jobs and outbound calls of a cluster that was restored from a backup.
    pub struct ResumeRequest {}

    /// The cluster is running.
    pub struct ResumeResponse {
        /// Whether it was paused before this call.
        pub was_paused: bool,
    }
}
