//! Tests of group commit: commands that arrive during an fsync share the next one.

use super::fixture::{TestNode, bump};
use crate::system::tree::TreeRequest;
use std::sync::Arc;

const WRITERS: usize = 64;
const ROUNDS: usize = 30;

/// The disk is blocked until all commands have arrived, so the result does not depend on the machine's speed. The test
/// uses one thread, on which tasks run in the order in which they were spawned.
#[tokio::test]
async fn sixty_four_writers_share_their_fsyncs() {
    let test_node = Arc::new(TestNode::start().await);
    for writer in 0..WRITERS {
        test_node.call(bump(&format!("e{writer}"), 1)).await.unwrap();
    }
    let before = test_node.log();
    for round in 0..ROUNDS {
        test_node.syncs.close();
        let write = |writer| {
            let test_node = test_node.clone();
            tokio::spawn(async move { test_node.call(bump(&format!("e{writer}"), 1)).await.unwrap().count })
        };
        let writers: Vec<_> = (0..WRITERS).map(write).collect();
        // Each actor answers this request only after it has proposed the commands in its mailbox.
        let behind = test_node.clone();
        tokio::spawn(async move { behind.call(TreeRequest {}).await.unwrap() }).await.unwrap();
        test_node.syncs.open();
        for writer in writers {
            assert_eq!(writer.await.unwrap(), round as i64 + 2);
        }
    }
    let after = test_node.log();
    let (commands, syncs) = ((WRITERS * ROUNDS) as u64, after.syncs - before.syncs);
    assert!(commands >= 20 * syncs, "{commands} commands took {syncs} fsyncs");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sequential_writes_each_get_their_own_fsync() {
    let test_node = TestNode::start().await;
    let before = test_node.log();
    for _ in 0..200 {
        test_node.call(bump("e", 1)).await.unwrap();
    }
    assert!(test_node.log().syncs - before.syncs >= 200);
}
