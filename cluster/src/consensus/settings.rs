//! The timeouts and size limits of the consensus core.

use super::mutants::Mutants;
use std::time::Duration;

/// The settings of a node's core. The defaults are those of Raft §1, and tests use smaller values.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node's incarnation, which is never reused. It makes read contexts unique (P26).
    pub boot: u64,
    /// The seed of the election timeouts. Replicas get different timeouts from the same seed.
    pub seed: u64,
    /// Whether the node has started on a copy of its data directory (P44).
    pub is_copy: bool,
    pub tick: Duration,
    /// Shortest election time-out, in ticks; the longest is twice that.
    pub election_ticks: usize,
    pub heartbeat_ticks: usize,
    /// A ReadIndex round that takes longer is retried with a new context (Raft §5).
    pub read_round_max: Duration,
    /// A read that has not obtained a read index within this time is answered `NotRun`.
    pub read_max: Duration,
    /// Whether replicas begin short rounds (Raft §5). [`super::Input::ActiveFormat`] sets this.
    pub short_rounds: bool,
    /// A queued or running snapshot transfer that shows no progress for this long is reported as failed (Raft §3). The
    /// log is also retained this long for an interrupted transfer to resume.
    pub snapshot_max: Duration,
    /// Like `snapshot_max`, but for a snapshot that has been delivered, so that the receiver only has to switch to its
    /// rows and fsync. The limit is needed because the receiver may be killed before it installs the snapshot.
    pub install_max: Duration,
    /// Whether a leader may propose its own removal. Only the simulator enables this, to test the consequences
    /// (Raft §4).
    pub leader_may_leave: bool,
    /// How far behind a learner may be and still be promoted, in entries (Raft §4).
    pub promote_lag_max: u64,
    /// When a replica's in-memory log exceeds this many bytes, it is purged down to half of that.
    pub window_bytes_max: usize,
    /// The bytes by which the logs of all replicas together may exceed `window_bytes_max` before a flush is requested.
    pub flush_slack_bytes: usize,
    /// The most bytes in the in-memory logs of all replicas of the node together.
    pub all_windows_bytes_max: usize,
    /// The most log bytes that all replicas of the node together hold for voters that are behind, for peers that catch
    /// up from a snapshot, and for the log archive.
    pub held_bytes_max: usize,
    /// Whether the log is held for voters that are absent or behind. Tests turn this off to provoke snapshots.
    pub keeps_log_for_voters: bool,
    /// How long a large write is delayed just before the holds for snapshots and the archive exceed `held_bytes_max`.
    pub write_delay_max: Duration,
    /// The size from which an entry counts as a large write.
    pub delayed_bytes_min: usize,
    /// How long a replica that opens with a long log retains it, so that the archive has time to ask for it again.
    pub archive_start_hold: Duration,
    /// The most bytes of entries in one message to a peer.
    pub message_bytes_max: u64,
    pub messages_in_flight_max: usize,
    /// The most bytes of entries in one `Apply`. The limit must be finite (Raft §1).
    pub apply_bytes_max: u64,
    /// The most bytes that may be proposed but uncommitted. Further proposals get `NotRun`.
    pub uncommitted_bytes_max: u64,
    /// The allowed clock drift over one lease. `None`, the default, disables leases in groups with several voters. They
    /// stay off until simulations that specifically test leases run in CI (Raft §6).
    pub lease_drift: Option<Duration>,
    /// Deliberate bugs, for tests only.
    pub mutants: Mutants,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            boot: 0,
            seed: 0,
            is_copy: false,
            tick: Duration::from_millis(50),
            election_ticks: 12,
            heartbeat_ticks: 5,
            read_round_max: Duration::from_millis(700),
            read_max: Duration::from_secs(5),
            short_rounds: false,
            snapshot_max: Duration::from_secs(60),
            install_max: Duration::from_secs(10),
            leader_may_leave: false,
            promote_lag_max: 256,
            window_bytes_max: 16 << 20,
            flush_slack_bytes: 0,
            all_windows_bytes_max: 256 << 20,
            held_bytes_max: 512 << 20,
            keeps_log_for_voters: true,
            write_delay_max: Duration::from_secs(2),
            delayed_bytes_min: 16 << 10,
            archive_start_hold: Duration::ZERO,
            message_bytes_max: 1 << 20,
            messages_in_flight_max: 64,
            apply_bytes_max: 1 << 20,
            uncommitted_bytes_max: 32 << 20,
            lease_drift: None,
            mutants: Mutants::default(),
        }
    }
}

impl Settings {
    /// Returns the longest election timeout, which is also how long votes are refused after a start (P25).
    pub fn election_max(&self) -> Duration {
        self.tick * (2 * self.election_ticks as u32)
    }
}
