//! Stored replies, which let a retried invocation return the response of its first successful attempt.
//!
//! Each invocation that has a request id is an entity of its own, with one encrypted value that expires with the id.
//! It holds the response once an attempt has succeeded. Until then the guest runs again, and the value lists the writes
//! that failed attempts have made. Nothing is stored before format 5 is active.

use crate::effects::Effects;
use crate::gateway::{Context, Invoker};
use crate::http::{HttpResponse, Serve};
use schemars::JsonSchema;
use sdk::{Bytes, Cx, Error, Format, Key, Read, Request, Result, Row, Service, Tx, View, hex};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};
use wire::error::reasons::{DISK_FULL, ID_REUSED};
use wire::{Outcome, api_types};

/// The encrypted [`Attempts`] of an invocation.
static ATTEMPTS: Row<Bytes> = Row::new("attempts").large().expiring();
/// The part of the encrypted value beyond the first [`ROW_BYTES`]. A response with the largest allowed body and its
/// headers does not fit into one row.
static OVERFLOW: Row<Bytes> = Row::new("attempts_overflow").large().expiring();
const ROW_BYTES: usize = 1 << 20;
const SEAL_LABEL: &str = "attempts";
/// A header whose name contains one of these words may identify a visitor. Headers such as `authorization` and `cookie`
/// are not listed, because the server already makes them part of the request id.
const CREDENTIALS: [&str; 7] = ["key", "secret", "jwt", "password", "credential", "user", "email"];
/// How long the router may repeat a `~Record` call.
const RECORD_RETRY_TIME: Duration = Duration::from_secs(60);

/// A service that runs guests.
pub trait GuestService: Clone + Default + Send + Sync + 'static {
    const NAME: &'static str;
}

api_types! {
    /// What the attempts of one invocation have done.
    pub struct Attempts {
        /// The digest of the request that succeeded.
        pub request: Bytes,
        /// The response of the first attempt that succeeded.
        pub response: Option<HttpResponse>,
        /// The writes that failed attempts have made.
        pub writes: Vec<String>,
    }
}

macro_rules! requests {
    ($($(#[$doc:meta])* $kind:ident $name:ident {$($field:ident: $type:ty),*} -> $response:ty, frees $frees:literal;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(default, bound(deserialize = "S: Default", serialize = ""))]
        #[schemars(bound = "S: Default", rename = "GuestAttemptRequest")]
        struct $name<S> {
            invocation: String,
            $($field: $type,)*
            #[serde(skip)]
            service: PhantomData<S>,
        }

        impl<S: GuestService> Request for $name<S> {
            type Response = $response;
            type Kind = kind::$kind;
            const SERVICE: &'static str = S::NAME;
            const ENDPOINT: &'static str = concat!("~", stringify!($name));
            const KEY: &'static str = "invocation";
            const INTERNAL: bool = true;
            const SENSITIVE: bool = true;
            const FREES: bool = $frees;
            const SINCE: Format = Format::V5;
            const BODY_BYTES_MAX: usize = 3 << 20;

            fn key(&self) -> Key {
                Key::of(&self.invocation)
            }
        }
    )*};
}

requests! {
    /// Changes no data, and only causes its request id to be recorded. It is allowed on a full disk, because a function
    /// may have to run in order to delete data.
    Command Start {} -> (), frees true;
    /// Reads the attempts.
    Query Recall {} -> Attempts, frees false;
    /// Stores an attempt, and returns whether it was stored. An earlier success is never replaced.
    Command Record { attempts: Attempts, seconds: u64 } -> bool, frees false;
}

/// Adds the row and the internal endpoints to a service.
pub fn declare<S: GuestService>(service: Service) -> Service {
    service
        .row(&ATTEMPTS)
        .row(&OVERFLOW)
        .command(|_: &mut Tx, _: Start<S>| Ok(()))
        .query(|view: &View, _: Recall<S>| read(view))
        .command(record::<S>)
}

fn read(rows: &impl Read) -> Result<Attempts> {
    let Some(mut sealed) = rows.get(&ATTEMPTS)? else { return Ok(Attempts::default()) };
    if sealed.0.len() == ROW_BYTES {
        sealed.0.extend(rows.get_or_default(&OVERFLOW)?.0);
    }
    decode(&rows.open(SEAL_LABEL, &sealed)?)
}

fn record<S>(tx: &mut Tx, req: Record<S>) -> Result<bool> {
    tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
    if read(tx)?.response.is_some() {
        return Ok(false);
    }
    let (mut sealed, due) =
        (tx.seal(SEAL_LABEL, &encode(&req.attempts)?), tx.now().plus(Duration::from_secs(req.seconds)));
    if sealed.0.len() >= ROW_BYTES {
        tx.put_until(&OVERFLOW, &Bytes(sealed.0.split_off(ROW_BYTES)), due)?;
    }
    tx.put_until(&ATTEMPTS, &sealed, due).map(|()| true)
}

/// An invocation that may be retried.
pub struct Retriable<'a, S> {
    cx: &'a Cx,
    invoker: Invoker,
    /// The invocation's entity, or `None` if nothing is stored for it.
    entity: Option<String>,
    request: Bytes,
    service: PhantomData<S>,
}

impl<'a, S: GuestService> Retriable<'a, S> {
    /// Identifies the invocation of the guest `label` under the request id of `context`.
    pub fn new(cx: &'a Cx, label: &str, context: &Context) -> Retriable<'a, S> {
        let (invoker, id) = context.invoker();
        // The entity's id is longer than any guest's name, so the two cannot collide.
        let entity = || format!("invocation:{}", hex(&Sha256::digest(serde_json::json!([label, id]).to_string())));
        let entity = (!id.is_empty() && cx.is_active(Format::V5)).then(entity);
        Retriable { cx, invoker, entity, request: Bytes::default(), service: PhantomData }
    }

    /// Identifies the invocation for a request to a public URL. All visitors share one account, and a stored response
    /// is returned without running the guest's own access checks. It is therefore returned only to a request with the
    /// same host and credentials.
    pub fn of_visit(cx: &'a Cx, label: &str, Serve { request, context, .. }: &Serve) -> Retriable<'a, S> {
        let is_credential = |name: &str| name != "user-agent" && CREDENTIALS.iter().any(|word| name.contains(word));
        let credentials: Vec<_> = request.headers.iter().filter(|header| is_credential(&header.name)).collect();
        // If the guest is served under a path prefix, the host is that of whichever node was called, so it is ignored.
        let has_own_host = request.headers.iter().all(|header| header.name != "x-forwarded-prefix");
        let host = request.url.split('/').nth(2).and_then(|authority| authority.split(':').next());
        let visitor = serde_json::json!([label, host.filter(|_| has_own_host), credentials]);
        Retriable::new(cx, &visitor.to_string(), context)
    }

    /// Ties the stored reply to `request`, so that a different request with the same id is refused. Use this when the
    /// request id is not derived from the request.
    pub fn with_request(mut self, request: &impl Serialize) -> Result<Self> {
        if self.entity.is_some() {
            self.request = Bytes(Sha256::digest(encode(request)?).to_vec());
        }
        Ok(self)
    }

    /// Makes one write under the handler's own request id. The guest's calls have other ids, so without this write a
    /// client could neither look up the invocation's outcome by that id, nor stop the invocation by fencing the id
    /// (P6).
    pub async fn announce(&self) -> Result<()> {
        let Some(invocation) = self.entity.clone().filter(|_| self.invoker == Invoker::Caller) else { return Ok(()) };
        self.cx.call(Start::<S> { invocation, service: PhantomData }).await.map_err(without_id)
    }

    /// Returns the stored response if an earlier attempt succeeded, and otherwise makes an attempt. An attempt has
    /// succeeded if its status is below 400.
    pub async fn run<F>(&self, attempt: impl FnOnce(Arc<Effects>) -> F) -> Result<HttpResponse>
    where
        F: Future<Output = Result<HttpResponse>>,
    {
        self.run_storing_if(attempt, || true).await
    }

    /// Like [`Retriable::run`], but asks `is_storable` after the attempt whether its response may be stored.
    pub(crate) async fn run_storing_if<F>(
        &self,
        attempt: impl FnOnce(Arc<Effects>) -> F,
        is_storable: impl FnOnce() -> bool,
    ) -> Result<HttpResponse>
    where
        F: Future<Output = Result<HttpResponse>>,
    {
        let Some(invocation) = &self.entity else { return attempt(Arc::default()).await };
        // The `Recall` and `Record` calls below differ between attempts. They get request ids of their own, so that
        // they do not shift the request ids of the handler's later commands.
        let cx = self.cx.under(&format!(" attempt {}", hex(&self.cx.node_context().random::<16>())));
        let recall = || cx.call(Recall::<S> { invocation: invocation.clone(), service: PhantomData });
        let record = |attempts| {
            let seconds = self.invoker.retention().as_secs();
            cx.call(Record::<S> { invocation: invocation.clone(), attempts, seconds, service: PhantomData })
        };
        let earlier = recall().await.map_err(without_id)?;
        if let Some(response) = self.replay(&earlier)? {
            return Ok(response);
        }
        let effects = Arc::new(Effects::after(earlier.writes.clone()));
        let (result, is_storable) = (attempt(effects.clone()).await, is_storable());
        let response = match result {
            Ok(response) if response.status < 400 && is_storable => response,
            unstored => {
                if effects.writes() != earlier.writes {
                    // A failure to store the list of writes is ignored. The list only explains a later error, and the
                    // caller needs the result of this attempt.
                    let _ = record(Attempts::default().writes(effects.writes())).await;
                }
                return unstored;
            }
        };
        match record(Attempts::default().request(self.request.clone()).response(Some(response.clone()))).await {
            // A concurrent attempt succeeded first, and both callers must get the same response.
            Ok(false) => Ok(self.replay(&recall().await.map_err(not_stored)?)?.unwrap_or(response)),
            // A guest that only reads or deletes must keep working on a full disk.
            Err(error) if !error.is(&DISK_FULL) => Err(not_stored(error)),
            _ => Ok(response),
        }
    }

    fn replay(&self, attempts: &Attempts) -> Result<Option<HttpResponse>> {
        if attempts.response.is_some() && attempts.request != self.request {
            return Err(ID_REUSED.refuse("this request id was used for another call; use a new one"));
        }
        Ok(attempts.response.clone())
    }
}

/// Removes the name of an internal endpoint from an error, so that the error is reported under the calling endpoint.
fn without_id(error: Error) -> Error {
    Error { id: String::new(), ..error }
}

fn not_stored(error: Error) -> Error {
    let detail = format!("the code ran, but its response could not be stored for retries: {}", error.detail);
    Error { detail, outcome: Outcome::Unknown, ..without_id(error) }
}
