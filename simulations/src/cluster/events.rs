//! What can happen in the cluster world: the entries of its event queue.

use crate::traffic::{ClientCall, ClientEvent};
use bytes::Bytes;
use cluster::consensus::Input;
use cluster::meta::request::{MetaRequest, MetaResponse};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::{GroupId, Index, NodeId, ReplicaId};

/// A message that arrives at a machine.
#[derive(Clone)]
pub enum Arrival {
    Frame {
        from: usize,
        messages: Vec<Input>,
    },
    /// The connections with this node have closed, and a new one was refused.
    Down(NodeId),
    Ask {
        from: usize,
        life: u64,
        call: u64,
        ask: MetaRequest,
    },
    Answer {
        from: usize,
        life: u64,
        call: u64,
        answer: Box<MetaResponse>,
    },
    Lease {
        from: usize,
        life: u64,
        asked: u64,
    },
    Leased {
        life: u64,
        asked: u64,
        number: u16,
    },
    /// A call from another node's router to this node's router.
    Call {
        from: usize,
        life: u64,
        call: u64,
        body: Bytes,
        left: Duration,
    },
    Answered {
        life: u64,
        call: u64,
        answer: Result<Bytes, wire::Error>,
    },
    /// A call from a client.
    Visit {
        visit: u64,
        asked: ClientCall,
    },
    /// The client of a call has closed its connection.
    Left {
        visit: u64,
    },
}

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Crash,
    Power,
    Pause,
    Cut,
    Move,
    Resize,
    Wipe,
    Drain,
    Remove,
    Weigh,
    Full,
    Slow,
    Stop,
    Clock,
    Disk,
    Copy,
    Spread,
}

/// A scheduled event.
pub enum Event {
    /// A machine's process starts.
    Start(usize),
    /// A machine without a node asks to join.
    Join(usize),
    /// A paused process resumes.
    Wake(usize),
    /// A step of one incarnation of a machine. It is dropped when that incarnation ends.
    Of(usize, u64, Step),
    Arrive(usize, Arrival),
    /// The next chunk of a snapshot.
    Chunk(u64),
    Client(usize),
    /// A response or stream event reaches a client of a service.
    Back(u64, ClientEvent),
    Fault(Fault),
    /// The operator removes a node that has died.
    RemoveDead(NodeId),
}

/// A scheduled step of a node's process.
pub enum Step {
    Turn,
    Tick,
    Written,
    Applied,
    Flush,
    Flushed(BTreeMap<GroupId, (ReplicaId, Index)>),
    Seal,
    Beat,
    Report,
    Register,
    Controller,
    /// The node compares its clock with those of the other nodes.
    Clocks,
    Judge,
    /// A stopping node checks whether it may exit.
    Leave,
    Lease,
    /// The router notices that the connection of one of its calls has broken.
    Broken(u64),
}
