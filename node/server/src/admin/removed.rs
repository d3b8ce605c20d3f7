//! A node that was removed ends by itself: nothing is on it, and nobody waits for it.

use cluster::member::{Member, RegistrationBlocker};
use wire::ids::NodeId;

/// Ends this process once the cluster has removed the node, or refuses it for good.
pub async fn watch(member: Member, node: NodeId) {
    let (mut meta, mut registered) = (member.meta(), member.registered());
    loop {
        if meta.borrow_and_update().removed.contains(&node) {
            tracing::info!(%node, "this node was removed from its cluster and holds nothing any more: it stops. Its folder can be deleted");
            std::process::exit(0);
        }
        if let Err(RegistrationBlocker::Refused(why)) = &*registered.borrow_and_update() {
            tracing::error!(%node, %why, "this node is not let in: it stops");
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
