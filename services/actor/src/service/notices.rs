//! A *notice* is a log line that says what storing has changed in a value. A script writes it in every turn or step,
//! and the log gets it once for each version.

use guest::deployments::LOG;
use guest::logs::{LINES_KEPT, LogLine, Notices};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// A node forgets all notices when it knows those of this many versions.
const VERSIONS_MAX: usize = 1000;

/// The notices that this node has sent to a log, by the account and the revision of the class.
#[derive(Default)]
struct Sent(Mutex<BTreeMap<(Arc<str>, String), Notices>>);

/// Removes the notices that this node has sent before, so that they do not cost a commit in every turn.
pub fn drop_sent(cx: &Cx, revision: &str, lines: &mut Vec<(String, String)>) {
    if lines.iter().any(|(_, text)| Notices::is_notice(text)) {
        let sent = cx.node_context().resources().get_or_default::<Sent>();
        let mut versions = sent.0.lock().unwrap_or_else(PoisonError::into_inner);
        if versions.len() >= VERSIONS_MAX {
            versions.clear();
        }
        let notices = versions.entry((cx.account(), revision.into())).or_default();
        lines.retain(|(_, text)| notices.admit(text));
    }
}

/// Removes the notices that the log has received from any node since the class was `deployed`.
pub fn drop_logged(tx: &Tx, deployed: Time, lines: &mut Vec<LogLine>) -> Result<()> {
    if lines.iter().any(|line| Notices::is_notice(&line.text)) {
        let mut notices = Notices::default();
        for (_, line) in tx.scan(&LOG).take(LINES_KEPT as usize)?.iter().filter(|(_, line)| line.time >= deployed) {
            notices.admit(&line.text);
        }
        lines.retain(|line| notices.admit(&line.text));
    }
    Ok(())
}
