//! The messages between the node and its worker. Each is sent as a little-endian `u32` length and a binary value.
//! The body of a reply can exceed the codec's limit, so it follows that value with a length of its own.

use guest::engine::lockstep::{Pause, Resume, Start};
use guest::engine::{Delivery, HostCall, Invocation, Replay, Report, StreamCall, StreamReply};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::Read;
use std::path::PathBuf;
use std::time::Duration;
use wire::Rfc3339;

/// The first argument of the worker process.
pub const WORKER: &str = "--wasm-worker";
/// The first argument of a compiler process.
pub const COMPILER: &str = "--wasm-compiler";
/// The maximum size of a message from the worker. It is limited because the node does not trust the worker.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;
/// The maximum number of requests that one guest may have waiting for a reply. Each stream can have three: a read, a
/// write and a close.
pub const REQUESTS_MAX: usize = 128;

/// A message from the node. The worker ends each `Load` and `Run` with one `Done` of the same `id`.
#[derive(Serialize, Deserialize)]
pub enum ToWorker {
    /// Prepares a program, which later messages name by this `id`.
    Load {
        id: u64,
        account: String,
        source: Source,
        granted_bytes: u64,
    },
    Unload {
        program: u64,
    },
    Run {
        id: u64,
        account: String,
        program: u64,
        invocation: Invocation,
        delivery: Option<Delivery>,
        lockstep: Option<Start>,
        replay: Option<Replay>,
        is_step: bool,
        /// The memory that the guest may use before it must ask for more.
        granted_bytes: u64,
        /// The cluster's time when the message was sent.
        now: Option<Rfc3339>,
    },
    /// Says how long a step has waited for connections so far.
    Waited {
        id: u64,
        time: Duration,
    },
    Reply {
        id: u64,
        call: u32,
        reply: Reply,
        now: Option<Rfc3339>,
    },
    /// Answers `Grow` with the new total, or with `None` if the node will never have that much.
    Granted {
        id: u64,
        bytes: Option<u64>,
    },
    Cancel {
        id: u64,
    },
}

#[derive(Clone, Serialize, Deserialize)]
pub enum Source {
    /// A script, with the file of the compiled QuickJS.
    Script { text: String, is_typescript: bool, quickjs: PathBuf },
    /// The file of a compiled module or component.
    Compiled(PathBuf),
}

#[derive(Serialize, Deserialize)]
pub enum FromWorker {
    /// `observed` is the piece of the tape that was recorded before the request.
    Call {
        id: u64,
        call: u32,
        request: Request,
        observed: Option<wire::Bytes>,
    },
    /// The guest has been waiting for a while. This is sent once.
    Idle {
        id: u64,
    },
    /// The guest needs this much memory in total, and waits for `Granted`.
    Grow {
        id: u64,
        bytes: u64,
    },
    Done {
        id: u64,
        report: Report,
        used_bytes: u64,
    },
}

/// What a running guest asks of the node.
#[derive(Serialize, Deserialize)]
pub enum Request {
    Call(HostCall),
    Stream(u32, StreamCall),
    /// The body of the reply is the `Resume`, as [`frame_with_body`] encodes it.
    Pause(Pause),
}

/// The reply to a [`Request`]. In the reply to a [`HostCall`], only the field `response` is used.
pub type Reply = Result<StreamReply, wire::Error>;

impl Request {
    /// Returns whether the request counts towards the limit of calls in flight.
    pub fn is_call(&self) -> bool {
        matches!(self, Request::Call(_) | Request::Stream(_, StreamCall::Fetch { .. } | StreamCall::Open { .. }))
    }
}

/// Encodes a message with its length.
pub fn frame(message: &impl Serialize) -> Vec<u8> {
    let body = wire::codec::encode(message).expect("a protocol message can always be encoded");
    [&(body.len() as u32).to_le_bytes()[..], &body].concat()
}

/// A message from the node, which may carry a reply.
pub trait FromNode: Serialize + DeserializeOwned {
    fn reply(&mut self) -> Option<&mut StreamReply>;
}

impl FromNode for ToWorker {
    fn reply(&mut self) -> Option<&mut StreamReply> {
        if let ToWorker::Reply { reply: Ok(reply), .. } = self { Some(reply) } else { None }
    }
}

impl FromNode for Resume {
    fn reply(&mut self) -> Option<&mut StreamReply> {
        self.reply.as_mut()?.1.as_mut().ok()
    }
}

/// Encodes a message, followed by the body of its reply if it has one.
pub fn frame_with_body(mut message: impl FromNode) -> Vec<u8> {
    match message.reply().map(|reply| std::mem::take(&mut reply.response.body.0)) {
        Some(body) => [&frame(&message)[..], &(body.len() as u32).to_le_bytes(), &body].concat(),
        None => frame(&message),
    }
}

/// Reads what [`frame_with_body`] has encoded. Returns `None` if the input ends or is not valid.
pub fn read_with_body<M: FromNode>(input: &mut impl Read) -> Option<M> {
    let mut next = || {
        let mut length = [0; 4];
        input.read_exact(&mut length).ok()?;
        let mut bytes = vec![0; u32::from_le_bytes(length) as usize];
        input.read_exact(&mut bytes).ok().map(|()| bytes)
    };
    let mut message: M = wire::codec::decode(&next()?).ok()?;
    if let Some(reply) = message.reply() {
        reply.response.body.0 = next()?;
    }
    Some(message)
}
