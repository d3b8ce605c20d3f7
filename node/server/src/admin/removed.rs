//! Ends the process of a node that was removed from its cluster. Such a node holds no replica, and no other node waits
//! for it.

use cluster::member::{Member, RegistrationBlocker};
use wire::ids::NodeId;

/// Ends this process once the cluster has removed the node, or refuses it for good.
pub async fn watch(member: Member, node: NodeId) {
    let (mut meta, mut registered) = (member.meta(), member.registered());
    loop {
        if meta.borrow_and_update().removed.contains(&node) {
            tracing::info!(%node, "this node was removed from its cluster and is stopping; its data directory can be deleted");
            std::process::exit(0);
        }
        if let Err(RegistrationBlocker::Refused(why)) = &*registered.borrow_and_update() {
            tracing::error!(%node, %why, "the cluster refused this node, so it is stopping");
            std::process::exit(1);
        }
        let over = tokio::select! {
            biased;
            changed = meta.changed() => changed.is_err(),
            changed = registered.changed() => changed.is_err(),
        };
        if over {
            return;
        }
    }
}
