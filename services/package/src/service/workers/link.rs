//! Conversations between nodes about the workers of one installation. A note arrives at most once.
//!
//! ```text
//! the caller's node              a worker's node
//!   Find, to all nodes      ->     waits for a slot, in line with its own calls
//!                           <-   Offer
//!   Run, to one node        ->     hands the request over, or answers Declined
//!   Withdraw, to all nodes  ->     every other node frees its slot
//!   Check                   ->
//!                           <-   Running
//!                           <-   Done
//! ```
//!
//! Only `Run` carries the request, so a call that has sent none, or whose `Run` was declined, cannot run later.

use crate::api::*;
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use guest::http::HttpResponse;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The topic of the notes for all nodes. Each node's own topic is its id.
pub const ALL_NODES: &str = "all";

/// Add variants only at the end.
#[derive(Serialize, Deserialize)]
pub enum Note {
    Find { endpoint: String },
    Offer,
    Withdraw { except: Option<u64> },
    Run { item: ServeResponse, declaration: String },
    Declined,
    Check,
    Running,
    Done { result: Result<HttpResponse>, has_room: bool },
    Reply(ReplyRequest),
    Replied(Result<ReplyResponse>),
    List,
    Listed(Vec<Worker>),
}

#[derive(Serialize, Deserialize)]
pub struct Message {
    pub from: u64,
    /// A random number, which the node that began the conversation has chosen.
    pub conversation: u64,
    pub note: Note,
}

/// The messages to publish, each with its topic. The calls in flight bound their number.
pub type Outbox = UnboundedReceiver<(String, Message)>;

pub struct Link {
    node: NodeContext,
    outbox: UnboundedSender<(String, Message)>,
    inboxes: Mutex<BTreeMap<u64, UnboundedSender<Message>>>,
}

impl Link {
    pub fn new(node: NodeContext) -> (Arc<Link>, Outbox) {
        let (outbox, unsent) = unbounded();
        (Arc::new(Link { node, outbox, inboxes: Mutex::default() }), unsent)
    }

    fn inboxes(&self) -> MutexGuard<'_, BTreeMap<u64, UnboundedSender<Message>>> {
        self.inboxes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn begin(self: &Arc<Link>) -> Conversation {
        self.join(u64::from_le_bytes(self.node.random()))
    }

    pub fn join(self: &Arc<Link>, id: u64) -> Conversation {
        let (sender, inbox) = unbounded();
        self.inboxes().insert(id, sender);
        Conversation { link: self.clone(), id, inbox }
    }

    /// Passes a message to its conversation, or returns it if this node has not joined that.
    pub fn deliver(&self, message: Message) -> Option<Message> {
        if message.from == self.node.node() {
            return None;
        }
        match self.inboxes().get(&message.conversation) {
            Some(inbox) => inbox.unbounded_send(message).err().map(|unsent| unsent.into_inner()),
            None => Some(message),
        }
    }
}

/// This node's end of a conversation.
pub struct Conversation {
    link: Arc<Link>,
    id: u64,
    inbox: UnboundedReceiver<Message>,
}

impl Conversation {
    pub fn send(&self, node: u64, note: Note) {
        self.publish(node.to_string(), note);
    }

    pub fn broadcast(&self, note: Note) {
        self.publish(ALL_NODES.into(), note);
    }

    fn publish(&self, topic: String, note: Note) {
        // Like any other note, this one may be lost.
        let _ = self
            .link
            .outbox
            .unbounded_send((topic, Message { from: self.link.node.node(), conversation: self.id, note }));
    }

    /// Waits for the next message. This is cancel-safe.
    pub async fn next(&mut self) -> Message {
        self.inbox.next().await.expect("the link keeps the sender until the conversation is dropped")
    }
}

impl Drop for Conversation {
    fn drop(&mut self) {
        self.link.inboxes().remove(&self.id);
    }
}
