//! Makes a copy of a data directory an ordinary one, once nothing depends on knowing that it was a copy (P44).

use backup::cut::Agent;
use cluster::member::Member;
use std::path::PathBuf;
use std::time::Duration;
use storage::data_dir::location;
use tokio::time::{Instant, interval};

const RETRY_EVERY: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

/// Runs on a node whose directory may be a copy. If the node stops earlier, its next start is that of a copy again.
pub(super) async fn settle(member: Member, backups: Agent, folder: PathBuf) {
    tracing::info!(
        "this data directory may be a copy, so its replicas compare their logs with the others before they vote"
    );
    member.copy_caught_up().await;
    // The meta leader of a clone gives its backups a new id before it answers.
    let mut attempts = interval(RETRY_EVERY);
    loop {
        attempts.tick().await;
        if backups.history(Instant::now() + ANSWER_WITHIN).await.is_ok() {
            break;
        }
    }
    member.settle_clone();
    match location::record(&folder) {
        Ok(()) => tracing::info!("the data directory is up to date"),
        Err(error) => tracing::error!(%error, "the data directory will count as a copy again at the next start"),
    }
}
