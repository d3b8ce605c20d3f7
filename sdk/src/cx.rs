//! What async endpoints hold: who called, and the way to other services.

use crate::public::Links;
use crate::runtime::{Heard, Work};
use crate::{Here, Request, Result};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use wire::Endpoint;
use wire::endpoint::kind;

/// How an async endpoint reaches others; the runtime's side of [`Cx`].
pub trait Caller: Send + Sync {
    /// Calls as the account of the call this one belongs to, within its time.
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>>;
    /// See [`Cx::links`].
    fn links(&self) -> Links;
    /// See [`Cx::compute`]. A runtime without a pool does it on the spot.
    fn compute(&self, work: Work) -> BoxFuture<'_, Result<()>> {
        work();
        Box::pin(async { Ok(()) })
    }
    /// The same way, for calls that happen once under this id, in the order in which they are made.
    fn under(&self, id: &str) -> Arc<dyn Caller>;
    /// A query's answer once it is another than `seen`, or `seen` itself after some time: see [`Cx::follow_for`].
    fn follow(&self, endpoint: Endpoint, body: Bytes, seen: Bytes, time: Duration)
    -> BoxFuture<'static, Result<Bytes>>;
    /// To all who listen to this `topic` of the account's on this bus: see [`Cx::publish`].
    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>>;
    /// See [`Cx::listen`].
    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Heard>>>;
}

/// After so long without news the runtime makes sure that it would hear of any.
const FOLLOWS_FOR: Duration = Duration::from_secs(10);

/// The context of one async call. Owned, so that the code may keep it across awaits.
#[derive(Clone)]
pub struct Cx {
    caller: Arc<dyn Caller>,
    here: Here,
}

impl Cx {
    #[doc(hidden)]
    pub fn new(caller: Arc<dyn Caller>, here: Here) -> Cx {
        Cx { caller, here }
    }

    /// The node the code runs on: its clock and its randomness.
    pub fn here(&self) -> &Here {
        &self.here
    }

    /// Returns whether `format` is active. See [`Read::is_active`](crate::Read::is_active).
    pub fn is_active(&self, format: crate::Format) -> bool {
        self.here.is_active(format)
    }

    /// Makes public addresses for whoever calls.
    pub fn links(&self) -> Links {
        self.caller.links()
    }

    /// Calls an endpoint, `Internal` ones too, as the same account.
    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response> {
        self.call_as(Endpoint::of::<R>(), request).await
    }

    pub(crate) async fn call_as<R: Request>(&self, endpoint: Endpoint, request: R) -> Result<R::Response> {
        let body = wire::endpoint::encode(&request)?;
        let reply = self.caller.call(endpoint, body.into()).await?;
        wire::endpoint::decode(&reply)
    }

    /// The answer of a query once it is another than `seen`, however long that takes: at once, if it is another already.
    /// Whoever asks again with each answer misses no state for good, though it may miss those in between; a query for what
    /// lies behind a given place misses nothing at all.
    ///
    /// To wait costs nothing but memory: the query runs when a row of its entity has changed. May be dropped at any time.
    pub async fn follow<R: Request<Kind = kind::Query>>(&self, request: R, seen: &R::Response) -> Result<R::Response> {
        loop {
            if let Some(reply) = self.follow_for(request.clone(), seen, FOLLOWS_FOR).await? {
                return Ok(reply);
            }
        }
    }

    /// As [`Cx::follow`], for so long: `None` = it is still the same.
    pub async fn follow_for<R: Request<Kind = kind::Query>>(
        &self,
        request: R,
        seen: &R::Response,
        time: Duration,
    ) -> Result<Option<R::Response>> {
        let (body, seen) = (wire::endpoint::encode(&request)?, Bytes::from(wire::endpoint::encode(seen)?));
        let reply = self.caller.follow(Endpoint::of::<R>(), body.into(), seen.clone(), time).await?;
        if reply == seen { Ok(None) } else { wire::endpoint::decode(&reply).map(Some) }
    }

    pub(crate) fn caller(&self) -> &dyn Caller {
        &*self.caller
    }

    pub(crate) fn under(&self, id: &str) -> Cx {
        Cx { caller: self.caller.under(id), here: self.here.clone() }
    }

    /// Calls all at once; their answers in the order of the requests.
    pub async fn call_all<R: Request>(&self, requests: &[R]) -> Vec<Result<R::Response>> {
        // Each is begun here, in order: the nth inner call of a retried handler is the same call (P12).
        let begin = |request: &R| Ok(self.caller.call(Endpoint::of::<R>(), wire::endpoint::encode(request)?.into()));
        let begun: Vec<Result<_>> = requests.iter().map(begin).collect();
        let answers = begun.into_iter().map(|begun| async { wire::endpoint::decode(&begun?.await?) });
        futures::future::join_all(answers).await
    }
}
