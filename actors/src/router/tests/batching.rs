//! Group commit: what comes while a disk syncs goes with the next sync.

use super::rig::{Rig, bump};
use crate::tree::TreeRequest;
use std::sync::Arc;

const WRITERS: usize = 64;
const ROUNDS: usize = 30;

/// The disk is held until all have come, however slow the machine is. On one thread, tasks run in the order of their spawning.
#[tokio::test]
async fn sixty_four_writers_share_their_fsyncs() {
    let rig = Arc::new(Rig::start().await);
    for writer in 0..WRITERS {
        rig.call(bump(&format!("e{writer}"), 1)).await.unwrap();
    }
    let before = rig.log();
    for round in 0..ROUNDS {
        rig.syncs.close();
        let write = |writer| {
            let rig = rig.clone();
            tokio::spawn(async move { rig.call(bump(&format!("e{writer}"), 1)).await.unwrap().count })
        };
        let writers: Vec<_> = (0..WRITERS).map(write).collect();
        // Each actor answers this once it has proposed what was in its mailbox.
        let behind = rig.clone();
        tokio::spawn(async move { behind.call(TreeRequest {}).await.unwrap() }).await.unwrap();
        rig.syncs.open();
        for writer in writers {
            assert_eq!(writer.await.unwrap(), round as i64 + 2);
        }
    }
    let after = rig.log();
    let (commands, syncs) = ((WRITERS * ROUNDS) as u64, after.syncs - before.syncs);
    assert!(commands >= 20 * syncs, "{commands} commands took {syncs} fsyncs");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_after_another_each_has_its_fsync() {
    let rig = Rig::start().await;
    let before = rig.log();
    for _ in 0..200 {
        rig.call(bump("e", 1)).await.unwrap();
    }
    assert!(rig.log().syncs - before.syncs >= 200);
}
