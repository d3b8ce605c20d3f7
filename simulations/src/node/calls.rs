//! The clients' record of each call: its request, its request id and the result of each attempt.

use crate::probe;
use bytes::Bytes;
use services::{cache, wallet};
use std::sync::Arc;
use tokio::sync::oneshot;
use wire::endpoint::encode;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome, Request};

pub type Reply = Result<Bytes, Error>;

/// The kind of request that a call makes. A call's `token` is its number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    Append,
    Refuse,
    Explode,
    Fill { rows: u32, bytes: u32 },
    Lend { ttl_ms: u64 },
    Alarm { ms: u64 },
    Peek,
    Look,
    Count { by: i64 },
    CountBack { by: i64 },
    ReadCount,
    Set { ttl: i64 },
    Delete,
    Get,
    Create,
    Credit { amount: i64 },
    Debit { amount: i64 },
    Balance,
}

impl Kind {
    pub fn is_query(&self) -> bool {
        matches!(self, Kind::Look | Kind::Get | Kind::ReadCount | Kind::Balance)
    }

    /// Returns whether the call adds its token to its entity's items when it runs.
    pub fn adds_item(&self) -> bool {
        matches!(self, Kind::Append | Kind::Fill { .. } | Kind::Lend { .. } | Kind::Alarm { .. })
    }

    /// Endpoint and body of the call numbered `token`.
    pub fn request(&self, entity: &str, token: u64) -> (Endpoint, Bytes) {
        let key = || entity.to_string();
        let (id, reference) = (key, || format!("r{token}"));
        match *self {
            Kind::Append => encoded(probe::AppendRequest { entity: key(), token }),
            Kind::Refuse => encoded(probe::RefuseRequest { entity: key(), token }),
            Kind::Explode => encoded(probe::ExplodeRequest { entity: key(), token }),
            Kind::Fill { rows, bytes } => encoded(probe::FillRequest { entity: key(), token, rows, bytes }),
            Kind::Lend { ttl_ms } => encoded(probe::LendRequest { entity: key(), token, ttl_ms }),
            Kind::Alarm { ms } => encoded(probe::AlarmRequest { entity: key(), token, ms }),
            Kind::Peek => encoded(probe::PeekRequest { entity: key() }),
            Kind::Look => encoded(probe::LookRequest { entity: key() }),
            Kind::Count { by } => encoded(cache::IncrementRequest { key: key(), value: by, ..Default::default() }),
            Kind::CountBack { by } => encoded(cache::DecrementRequest { key: key(), value: -by }),
            Kind::ReadCount | Kind::Get => encoded(cache::GetRequest { key: key() }),
            Kind::Set { ttl } => {
                encoded(cache::SetRequest { key: key(), value: reference(), ttl, ..Default::default() })
            }
            Kind::Delete => encoded(cache::DeleteRequest { key: key(), ..Default::default() }),
            Kind::Create => encoded(wallet::CreateRequest { id: id(), ..Default::default() }),
            Kind::Credit { amount } => encoded(wallet::CreditRequest {
                id: id(),
                amount,
                reference: reference(),
                visible: true,
                ..Default::default()
            }),
            Kind::Debit { amount } => encoded(wallet::DebitRequest {
                id: id(),
                amount,
                reference: reference(),
                visible: true,
                ..Default::default()
            }),
            Kind::Balance => encoded(wallet::BalanceRequest { id: id() }),
        }
    }
}

fn encoded<R: Request>(request: R) -> (Endpoint, Bytes) {
    (Endpoint::of::<R>(), encode(&request).expect("encoding a request cannot fail").into())
}

/// The final outcome of a call, as its client knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Done {
    Ran(Reply),
    NotRun,
    /// The outcome is unknown, and the call had no request id under which to retry.
    Unknown,
}

/// One call, from its first attempt to its end.
#[derive(Clone)]
pub struct Call {
    pub token: u64,
    pub client: usize,
    pub account: Arc<str>,
    pub entity: Arc<str>,
    pub kind: Kind,
    pub endpoint: Endpoint,
    pub body: Bytes,
    pub request_id: RequestId,
    pub issued_at: u64,
    pub done_at: Option<u64>,
    /// The entity's newest position that any client had seen when the call was issued.
    pub floor: u64,
    /// A lower bound on the group's clock at the time when the call ran.
    pub clock_low: i64,
    /// The number of unfinished attempts, including abandoned ones.
    pub open: u32,
    /// Whether any attempt may have run or may still run.
    pub unsure: bool,
    pub done: Option<Done>,
    /// The first reply to any attempt, whether or not the client received it.
    pub reply: Option<Reply>,
}

impl Call {
    pub fn has_id(&self) -> bool {
        self.request_id != RequestId::None
    }

    pub fn names(&self) -> String {
        format!("call {} {:?} of {}/{}", self.token, self.kind, self.account, self.entity)
    }
}

/// One attempt of a call that is in flight.
pub struct Attempt {
    pub call: usize,
    pub request_id: RequestId,
    /// A different payload that is sent under the same request id. It must never run.
    pub forged: Option<Bytes>,
    pub deadline_us: u64,
    /// Whether the client has abandoned this attempt and ignores its reply.
    pub ghost: bool,
    /// The reply channel, until the attempt is delivered to the node.
    pub to: Option<oneshot::Sender<Reply>>,
    pub from: oneshot::Receiver<Reply>,
    /// The group's time at which a query ran.
    pub read_at: Option<i64>,
}

/// The most characters of a reply that a trace shows.
const SHOWN: usize = 60;

/// Formats a reply for the trace.
pub fn show(reply: &Reply) -> String {
    match reply {
        Ok(bytes) => format!("ok {:016x}", digest(bytes)),
        Err(error) => format!("{} {:?} {:.SHOWN$}", error.code, error.outcome, error.detail),
    }
}

/// Returns an attempt's outcome according to its reply, or `None` if the outcome is unknown.
pub fn known_outcome(reply: &Reply) -> Option<Outcome> {
    match reply {
        Ok(_) => Some(Outcome::Ran),
        Err(Error { outcome: Outcome::Unknown, .. }) => None,
        Err(error) => Some(error.outcome),
    }
}

/// Returns a digest of the bytes, for traces.
pub fn digest(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3))
}
