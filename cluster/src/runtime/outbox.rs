//! Batches the Raft messages of one iteration of the ready loop into one frame per node, however many groups there are.
//!
//! A frame is a sequence of messages. Each is preceded by its group (8 bytes), its target replica (8) and its length
//! (4), all little-endian.

use crate::consensus::Input;
use crate::topology::Topology;
use crate::transport::OutgoingSnapshot;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Sends a snapshot to a replica's node, and finally calls back with whether it was accepted.
pub type SendSnapshot = Arc<dyn Fn(GroupId, ReplicaId, OutgoingSnapshot, Box<dyn FnOnce(bool) + Send>) + Send + Sync>;

/// How the runtime sends to other nodes.
#[derive(Clone)]
pub struct PeerSender {
    /// Returns the node that holds a replica.
    pub node_of: Arc<dyn Fn(GroupId, ReplicaId) -> Option<NodeId> + Send + Sync>,
    /// Sends a frame. It may drop the frame, and never blocks.
    pub send: Arc<dyn Fn(NodeId, Bytes) + Send + Sync>,
    /// Sends a snapshot to a replica's node.
    pub ship: SendSnapshot,
}

/// Holds the [`PeerSender`] once the network has started.
pub type PeerSenderCell = Arc<OnceLock<PeerSender>>;

/// A new frame is started at this size, because the transport's limit is 9 MiB and many groups may catch up at once.
const FRAME_BYTES: usize = 2 << 20;

/// The outgoing messages of one iteration of the ready loop.
#[derive(Default)]
pub(super) struct Outbox {
    open: BTreeMap<NodeId, BytesMut>,
    full: Vec<(NodeId, Bytes)>,
}

impl Outbox {
    /// Adds a message. It is dropped if the replica's node is unknown, and Raft will resend it.
    pub(super) fn put(&mut self, peers: &PeerSender, group: GroupId, to: ReplicaId, message: &[u8]) {
        let Some(node) = (peers.node_of)(group, to) else { return };
        let frame = self.open.entry(node).or_default();
        if !frame.is_empty() && frame.len() + message.len() > FRAME_BYTES {
            self.full.push((node, frame.split().freeze()));
        }
        frame.reserve(20 + message.len());
        frame.put_u64_le(group.0);
        frame.put_u64_le(to.0);
        frame.put_u32_le(message.len() as u32);
        frame.put_slice(message);
    }

    pub(super) fn send(self, peers: &PeerSender) {
        for (node, frame) in self.full.into_iter().chain(self.open.into_iter().map(|(node, f)| (node, f.freeze()))) {
            (peers.send)(node, frame);
        }
    }
}

/// Decodes a frame into inputs for the ready loop. Returns `None` if the frame is malformed.
pub fn messages(mut frame: Bytes) -> Option<Vec<Input>> {
    let mut found = Vec::new();
    while frame.has_remaining() {
        let group = GroupId(frame.try_get_u64_le().ok()?);
        let to = ReplicaId(frame.try_get_u64_le().ok()?);
        let length = frame.try_get_u32_le().ok()? as usize;
        if frame.len() < length {
            return None;
        }
        found.push(Input::Message { group, to, bytes: frame.split_to(length) });
    }
    Some(found)
}

/// Returns the inputs that report all replicas of `node` as down.
pub fn node_down(topology: &Topology, node: NodeId) -> Vec<Input> {
    let there = topology.placed.iter().filter(|placed| placed.node == node);
    there.map(|placed| Input::Down { group: placed.group, replica: placed.replica }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    #[test]
    fn many_megabytes_of_messages_are_split_into_frames_within_the_size_limit() {
        let sent: Arc<Mutex<Vec<Bytes>>> = Arc::default();
        let peers = PeerSender {
            node_of: Arc::new(|_, _| Some(NodeId(2))),
            send: {
                let sent = sent.clone();
                Arc::new(move |_, frame| sent.lock().unwrap().push(frame))
            },
            ship: Arc::new(|_, _, _, ended| ended(false)),
        };
        let mut outbox = Outbox::default();
        (0..30).for_each(|n| outbox.put(&peers, GroupId(n), ReplicaId(n + 1), &vec![7; 1 << 20]));
        outbox.send(&peers);
        let sent = sent.lock().unwrap();
        assert!(sent.iter().all(|frame| frame.len() < crate::transport::BODY_BYTES_MAX), "{}", sent.len());
        assert_eq!(sent.iter().map(|frame| messages(frame.clone()).unwrap().len()).sum::<usize>(), 30);
    }

    #[test]
    fn each_node_gets_one_frame_that_decodes_to_all_its_messages() {
        let sent: Arc<Mutex<Vec<(NodeId, Bytes)>>> = Arc::default();
        let peers = PeerSender {
            node_of: Arc::new(|_, replica| (replica.0 < 9).then_some(NodeId(replica.0 % 2))),
            send: {
                let sent = sent.clone();
                Arc::new(move |node, frame| sent.lock().unwrap().push((node, frame)))
            },
            ship: Arc::new(|_, _, _, ended| ended(false)),
        };
        let mut outbox = Outbox::default();
        for (group, replica) in [(0, 1), (1, 2), (2, 3), (3, 9)] {
            outbox.put(&peers, GroupId(group), ReplicaId(replica), format!("m{replica}").as_bytes());
        }
        outbox.send(&peers);
        let sent = sent.lock().unwrap();
        let told = |frame: &Bytes| -> Vec<(u64, u64, Vec<u8>)> {
            let message = |input| match input {
                Input::Message { group, to, bytes } => (group.0, to.0, bytes.to_vec()),
                other => panic!("{other:?}"),
            };
            messages(frame.clone()).unwrap().into_iter().map(message).collect()
        };
        assert_eq!(sent.iter().map(|(node, _)| node.0).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(told(&sent[0].1), [(1, 2, b"m2".to_vec())]);
        assert_eq!(told(&sent[1].1), [(0, 1, b"m1".to_vec()), (2, 3, b"m3".to_vec())]);
        for cut in 1..sent[1].1.len() {
            assert!(messages(sent[1].1.slice(..cut)).is_none_or(|found| found.len() < 2), "cut at {cut}");
        }
    }
}
