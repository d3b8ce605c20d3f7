//! The interface of the sandbox that runs guests.

pub mod lockstep;
#[doc(hidden)]
pub mod memory;
#[doc(hidden)]
pub mod slots;

use crate::http::{HttpRequest, HttpResponse};
use crate::released_text;
use futures::future::BoxFuture;
use lockstep::Lockstep;
use memory::GuestMemory;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::error::reasons::BAD_BODY;
use wire::{Bytes, Error};

pub use crate::released_text::{MEMORY_IN_USE, STEP_MISSED};

/// The most host calls that one invocation has in flight. Further ones wait.
pub const CONCURRENT_CALLS_MAX: usize = 8;
/// The most JSON in the request of a call of the catalogue. The limit of its endpoint applies too.
#[doc(hidden)]
pub const CALL_BYTES_MAX: usize = 12 << 20;
/// The most fetches and calls to streaming endpoints that one invocation has open. Further ones wait.
pub const STREAMS_MAX: usize = 16;
/// The most bytes that a guest may read from one streamed body, and the most that it may write to all streams together.
pub const STREAM_BYTES_MAX: usize = 128 << 20;
/// The number of the stream that connects the guest to the visitor, who is the HTTP client of its public URL. The guest
/// chooses the numbers of its other streams.
pub const VISITOR_STREAM: u32 = 0;

/// The most time for which the clock of a step stops while it waits for connections and memory.
#[doc(hidden)]
pub const STEP_WAIT_MAX: Duration = Duration::from_secs(30 * 60);

/// The kind of work that a guest does. One kind never takes the slots of another.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    Caller,
    /// Schedules, events, messages without a caller, and what those and steps call.
    Background,
    /// The steps of workflows.
    Step,
}

/// The node's guest engine, in the form in which it is registered in the node's `Resources`.
#[derive(Clone)]
pub struct SharedEngine(pub Arc<dyn Engine>);

impl std::fmt::Debug for SharedEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SharedEngine")
    }
}

/// Runs guests. Every invocation starts from the same state, so no state carries over between invocations.
pub trait Engine: Send + Sync {
    /// Runs one invocation. It compiles the program first unless this node has it cached. Dropping the future stops the
    /// guest, but not the compiler.
    fn run<'a>(&'a self, program: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report>;
    /// Works like [`Engine::run`], and takes the guest's memory from a pool.
    #[doc(hidden)]
    fn run_within<'a>(
        &'a self,
        _memory: GuestMemory,
        program: &'a Program,
        invocation: Invocation,
        host: &'a dyn Host,
    ) -> BoxFuture<'a, Report> {
        self.run(program, invocation, host)
    }
}

/// What a running guest can reach outside its sandbox.
pub trait Host: Send + Sync {
    /// Returns the program's code. The engine asks only if it has not cached the program.
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, Error>>;
    /// Starts a host call. The engine calls this in the order in which the guest made its calls.
    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply>;
    /// Returns how bodies are streamed between the guest and its visitor. With `None`, neither the request nor the
    /// response is streamed.
    fn delivery(&self) -> Option<Delivery> {
        None
    }
    #[doc(hidden)]
    fn lane(&self) -> Lane {
        Lane::Caller
    }
    /// Returns how long the guest has waited for connections, as far as that does not count towards its time limit.
    #[doc(hidden)]
    fn time_waited(&self) -> Duration {
        Duration::ZERO
    }
    /// Returns the cluster's time, which the guest's clock shows. With `None` it shows the system's time.
    #[doc(hidden)]
    fn now(&self) -> Option<sdk::Time> {
        None
    }
    /// Returns the virtual clock of a script that is being tested. The script's requests then go to [`Lockstep::pause`]
    /// instead of this trait's methods.
    fn lockstep(&self) -> Option<&dyn Lockstep> {
        None
    }
    /// Returns what the guest has observed in earlier attempts. With `None`, the engine records and replays nothing.
    fn replay(&self) -> Option<Replay> {
        None
    }
    /// Takes the next piece of the engine's recording. The engine calls this before it starts a later host call.
    fn record(&self, _piece: Bytes) {}
    /// Starts an operation on a stream. As with [`Host::call`], the engine calls this in the order in which the guest
    /// started the operations. The default supports only fetches whose bodies are not streamed.
    fn stream(&self, _stream: u32, call: StreamCall) -> BoxFuture<'_, Result<StreamReply, Error>> {
        Box::pin(async move {
            match call {
                StreamCall::Fetch { request, has_more: false, .. } => {
                    Ok(StreamReply { response: self.call(HostCall::Fetch(request)).await?, ..StreamReply::default() })
                }
                _ => Err(BAD_BODY.refuse("this code cannot use streams")),
            }
        })
    }
}

wire::api_types! {
    /// What a guest has observed inside the engine: the time, random values, and the order of its replies and timers.
    pub struct Replay {
        /// The pieces that were passed to [`Host::record`]. Only the engine knows their form.
        pub tape: Vec<Bytes>,
        /// Whether a timer that came before a reply does so again, without waiting.
        pub replays_timers: bool,
    }
}

/// How a visitor's request reaches a guest, and how its response leaves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// Whether the request's body continues in [`VISITOR_STREAM`].
    pub has_more: bool,
    /// Whether a response that is not streamed is sent as soon as it is ready, instead of when the invocation ends.
    pub is_early: bool,
}

/// An operation on a stream. In each, `has_more` means that the body continues with [`StreamCall::Write`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum StreamCall {
    /// Opens a stream with an HTTP request.
    Fetch { request: HttpRequest, follows_redirects: bool, has_more: bool },
    /// Calls a streaming endpoint of a service. Each read returns one item as JSON.
    Open { service: String, endpoint: String, json: String },
    /// Sends the response to the visitor.
    Respond { response: HttpResponse, has_more: bool },
    /// Waits until the visitor has disconnected.
    Watch,
    /// Returns the next piece of the incoming body.
    Read,
    /// Sends a piece of the outgoing body, and returns when there is room for another.
    Write(Bytes),
    /// Completes the outgoing body.
    End,
    /// Closes the stream. The engine cancels the operations that are still running on it.
    Close,
}

/// The reply to a [`StreamCall`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StreamReply {
    /// The head of a fetch's response, and the piece of the body that has arrived.
    pub response: HttpResponse,
    /// The final URL of a fetch that was redirected.
    pub redirected_to: Option<String>,
    /// Whether there is more to read. A stream that the guest opened is closed when this is false or when a read fails.
    pub has_more: bool,
}

impl StreamReply {
    pub fn piece(piece: Vec<u8>, has_more: bool) -> StreamReply {
        StreamReply { response: HttpResponse::default().body(Bytes(piece)), redirected_to: None, has_more }
    }
}

/// The form of a guest's code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Language {
    JavaScript,
    TypeScript,
    /// A WASI command or a `wasi:http` component, in binary or as text.
    Wasm,
}

/// Identifies compiled code. Accounts never share a program.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Program {
    pub account: String,
    pub language: Language,
    /// The [`digest`](crate::code::digest) of the code.
    pub digest: String,
}

/// One run of a guest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Invocation {
    /// The request. Without one, the engine only checks that the code compiles and has its handler.
    pub request: Option<HttpRequest>,
    /// The export of a script that handles the request, or the first argument of a WASI command.
    pub entrypoint: String,
    pub env: BTreeMap<String, String>,
    pub limits: Limits,
    /// About how much memory the node has for all guests together. One guest may use half of it.
    pub shared_memory_bytes: u64,
    /// How long the caller waits, including any time for compiling and queueing.
    pub time: Duration,
}

/// The limits of one invocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    pub wall: Duration,
    pub cpu: Duration,
    pub memory_bytes: usize,
    /// The longest body of the response, and of a fetch's request or reply.
    pub body_bytes: usize,
    pub log_bytes: usize,
}

/// A request from a guest to its host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum HostCall {
    Fetch(HttpRequest),
    /// A call to a service endpoint. If `key` is not empty, it identifies the call across retries. Otherwise the call's
    /// position does.
    Call {
        service: String,
        endpoint: String,
        json: String,
        key: String,
    },
}

/// The reply to a [`HostCall`]. For a call to a service endpoint, the body is the endpoint's JSON reply.
pub type HostReply = Result<HttpResponse, Error>;

/// How an invocation ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// The guest's response. It is empty if the invocation only checked that the code compiles.
    pub result: Result<HttpResponse, Failure>,
    /// What the guest logged, as pairs of a level and a text.
    pub logs: Vec<(String, String)>,
}

impl From<Failure> for Report {
    fn from(failure: Failure) -> Report {
        Report { result: Err(failure), logs: vec![] }
    }
}

/// Why an invocation has no response. Each text is a full explanation for the guest's author.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failure {
    /// The code does not compile, or has no handler.
    Invalid(String),
    /// The guest threw an exception or trapped.
    Threw(String),
    /// The guest went over a limit other than time.
    Limit(String),
    /// The guest went over its CPU or wall time.
    Time(String),
    /// Too many guests are running, so this one did not start.
    Busy(String),
    /// The program was not ready in time, so the guest did not start.
    Compiling,
    /// The engine could not start the guest.
    Unavailable(String),
    /// The engine's process ended while the guest may have been running.
    Crashed(String),
}

impl Failure {
    /// Treats a lack of shared memory like a busy engine, for a guest that can safely run again. It is reported as
    /// [`MEMORY_IN_USE`].
    pub fn busy_if_memory_in_use(self) -> Failure {
        match self {
            Failure::Limit(why) if released_text::is_memory_in_use(&why) => Failure::Busy(why),
            other => other,
        }
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&Error::from(self.clone()).detail)
    }
}

impl std::error::Error for Failure {}
