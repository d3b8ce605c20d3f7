//! The payloads of [frames](crate::frame), with one type for each kind of frame.

use crate::ids::{ClusterId, NodeId};
use crate::value::Bytes;
use serde::{Deserialize, Serialize};

/// The payload of [`crate::frame::Kind::Hello`], a client's first frame.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The bearer token, which starts with `cmn_`. It may be empty in dev mode.
    pub token: String,
    /// If set, a node of any other cluster refuses the connection.
    pub cluster: Option<ClusterId>,
    /// The client's name and version, for the node's log.
    pub agent: String,
}

/// The payload of [`crate::frame::Kind::Welcome`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The version of the node's binary.
    pub version: String,
}

/// The payload of [`crate::frame::Kind::Call`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    pub service: String,
    pub endpoint: String,
    pub request_id: RequestId,
    pub body: Body,
    /// Whether a query or gather may be answered from the node's local rows, which may be stale (P22).
    pub stale_ok: bool,
}

/// A request or reply in one of the two encodings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// The [binary encoding](crate::codec) of the type with this [schema hash](crate::endpoint::Erased::schema_hash).
    Binary { schema: u64, bytes: Bytes },
    /// JSON text, which is used when the two peers have different types.
    Json(Bytes),
}

/// The id under which a call takes effect only once (P5).
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RequestId {
    /// The call has no id. Nothing is stored for it, so a retry may run it again.
    #[default]
    None,
    /// An id that the caller chose (`Idempotency-Key`). Its reply is stored for 24 hours.
    Caller(String),
    /// An id that the client library generated.
    Session {
        /// A random number that identifies the client.
        client: u128,
        /// The sequence number of the call, starting at 1.
        n: u64,
        /// The lowest `n` that has no reply yet. Stored replies below it are no longer needed.
        low: u64,
    },
}

/// The maximum length in bytes of a request id that a caller chooses.
pub const REQUEST_ID_BYTES_MAX: usize = 255;

/// The payload of [`crate::frame::Kind::Reply`] and [`crate::frame::Kind::Item`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The reply, in the same encoding as the call.
    pub body: Body,
    /// Whether the reply may be stale. It is set only if the call had `stale_ok`.
    pub stale: bool,
}

/// The payload of [`crate::frame::Kind::Credit`]: how many more items the node may send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credit {
    pub items: u32,
}
