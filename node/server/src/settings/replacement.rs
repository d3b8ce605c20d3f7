//! The setting that says when the replicas of a dead node are rebuilt on other nodes (P30).

use cluster::member::Member;
use sdk::settings::{Setting, Settings, parse_duration};
use std::sync::Arc;
use std::time::Duration;

/// A shorter delay would move all replicas of a node whenever it restarts.
const DELAY_MIN: Duration = Duration::from_secs(5);

pub static REPLACE_AFTER: Setting = Setting::duration(
    "cluster.replace_after",
    "How long a node may be down before its replicas are rebuilt on other nodes. The minimum is 5s.",
)
.default("10m")
.validated(|value| match parse_duration(value) {
    Some(delay) if delay >= DELAY_MIN => Ok(()),
    _ => Err("the delay must be at least 5s".into()),
});

/// Makes `member` take its replacement delay from the setting. No node is replaced until the settings have been read.
pub fn follow(member: &Member, settings: Arc<Settings>) {
    member.set_replace_after(move || settings.duration(&REPLACE_AFTER).unwrap_or(Duration::MAX));
}
