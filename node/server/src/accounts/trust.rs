//! How long a node relies on what it has read of an account (P22).

use std::time::Duration;

/// How long a node relies on its cached snapshot of an account.
pub const TRUSTED: Duration = Duration::from_secs(1);
/// How long a snapshot is trusted for reads that may be stale.
pub const TRUSTED_STALE: Duration = Duration::from_secs(60);
/// How long a caller waits for a newer snapshot. It is long enough to outlast an election.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
