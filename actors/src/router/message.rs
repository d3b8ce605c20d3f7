//! What routers of one cluster say to each other, in [`wire::codec`]. Answered by [`super::Router::remote`], never forwarded.

use crate::messaging::MessageBatch;
use crate::shard::{ParkedId, Unpark};
use serde::{Deserialize, Serialize};
use wire::error::reasons;
use wire::ids::{GroupId, Incarnation, NodeId};
use wire::rpc::{Body, RequestId};
use wire::{Bytes, Error, codec};

/// Asked of another node's router.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Remote {
    Command(Asked),
    Query(Asked),
    Gather(AskedGroups),
    /// `of` names who asks for the outcome of which id.
    Fence(AskedGroups),
    Kept(AskedGroups),
    /// A worker number for this life of the node that asks.
    Lease(Incarnation),
    /// Code that is bound to no entity, of a service that the asking node does not run.
    Run(Asked),
    /// The same for a stream: answered, once it is live, with a number to fetch its items by.
    Open(Asked),
    /// The next items of a stream.
    Fetch(u64),
    Close(u64),
    /// Messages for a shard whose group the asked node leads.
    MessageBatch(MessageBatch),
    /// Messages that were refused with nobody to tell.
    Parked(AskedGroups),
    /// The body names some of these.
    Unpark(Unpark, AskedGroups),
    /// A query's answer once it is another than this one, or that, after so many milliseconds.
    Follow(Asked, Body, u32),
    /// Messages for whoever listens there: answered with whether anybody does, one by one.
    Tell(Vec<Message>),
    /// Somebody listens to this now, though the asked node was told that nobody does.
    Listens(Topic),
    /// A stream's reader is there, and has taken so many items in all.
    Taken(u64, u64),
    /// A page of a system table.
    Table(AskedGroups),
    /// A step through an account's rows, and whether it writes.
    Leaving(bool, AskedGroups),
}

/// What one listens to: an account's topic on a bus.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Topic {
    pub account: String,
    pub bus: String,
    pub topic: String,
}

/// For all who listen to a topic.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Message {
    pub to: Topic,
    pub body: Bytes,
}

/// A call to one entity.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Asked {
    pub of: Of,
    pub request_id: RequestId,
    /// Named by the node that took the call: a new one's name cannot be found out twice.
    pub entity: String,
}

/// The same of many groups.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AskedGroups {
    pub of: Of,
    pub groups: Vec<GroupId>,
}

/// What every call has.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Of {
    pub account: String,
    pub service: String,
    pub endpoint: String,
    pub body: Body,
    pub stale_ok: bool,
    pub trace: [u8; 16],
    pub span: [u8; 8],
}

/// What became of a call there.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Told<T> {
    pub what: Result<T, Error>,
    /// The node that leads the group, as the one that answers believes.
    pub leader: Option<NodeId>,
}

/// The reply of an entity, in the codec the request came in.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reply {
    pub body: Body,
    pub stale: bool,
}

/// Some items of a stream, in the codec its request came in.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Items {
    pub items: Vec<Result<Body, Error>>,
    /// There are no more.
    pub ended: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Parts {
    pub groups: Vec<(GroupId, Told<(Part, bool)>)>,
    /// A call under the id that was asked for is under way there.
    pub running: bool,
}

/// What one group says.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Part {
    Lines(sdk::runtime::Part),
    Kept(Vec<Decided>),
    Fenced,
    Parked(ParkedPart),
    /// Those that were still there.
    Unparked(Vec<ParkedId>),
    Leaving(super::leaving::Step),
}

/// Some parked messages of a group, in order.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ParkedPart {
    pub rows: Vec<ParkedRow>,
    /// There are no others up to this one; `None`: nor any behind it.
    pub whole_to: Option<ParkedId>,
}

/// A parked message's name and row.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ParkedRow {
    pub id: ParkedId,
    pub row: Bytes,
}

impl Part {
    /// What is kept, if that was asked for.
    pub(super) fn kept(self) -> Vec<Decided> {
        match self {
            Part::Kept(kept) => kept,
            _ => vec![],
        }
    }

    /// Parked messages, if those were asked for.
    pub(super) fn parked(self) -> Option<ParkedPart> {
        match self {
            Part::Parked(part) => Some(part),
            _ => None,
        }
    }

    pub(super) fn unparked(self) -> Vec<ParkedId> {
        match self {
            Part::Unparked(names) => names,
            _ => vec![],
        }
    }
}

/// Service, endpoint, entity, and what was decided.
pub(super) type Decided = (String, String, String, Result<bytes::Bytes, Error>);

/// To bytes; a failure is this program's own and leaves the call not run.
pub(super) fn encode<T: Serialize>(what: &T) -> Result<bytes::Bytes, Error> {
    codec::encode(what).map(Into::into).map_err(|e| reasons::PANICKED.refuse(format!("a message to a node: {e}")))
}
