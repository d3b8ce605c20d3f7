//! Shortcuts, with which the ingress sends a call straight to a query, instead of to its handler.

use crate::end_user::EndUser;
use crate::{Bytes, Endpoint, Key, Request, Service};
use std::sync::Arc;
use wire::endpoint::{decode, encode, kind};

type Rewrite = dyn Fn(Option<&EndUser>, &[u8]) -> Option<(Key, Vec<u8>)> + Send + Sync;

wire::api_types! {
    /// The reply of a shortcut's query.
    pub struct Attempt {
        /// The number of examined rows to show in the request log.
        pub rows: u32,
        /// Whether the call needs more than this query.
        pub is_unfinished: bool,
        /// The encoded reply of the call or, if the call is unfinished, the encoded request that finishes it.
        pub body: Bytes,
    }
}

/// A query that can answer some calls of a handler. It may be used once the query's format is active.
#[derive(Clone)]
pub struct Shortcut {
    /// The name of the handler.
    pub handler: &'static str,
    pub query: Endpoint,
    /// The handler that continues an unfinished [`Attempt`].
    pub finish: Endpoint,
    /// Turns a valid request of the handler into the query's key and request, if the query can answer it.
    pub rewrite: Arc<Rewrite>,
}

impl Service {
    /// Lets the query `Q` answer those calls of the handler `R` for which `rewrite` returns a request. The answer must
    /// be the handler's own or, if there is an end user, that of the function for end users. The handler `F`
    /// finishes the calls that need more than one query.
    #[doc(hidden)]
    pub fn shortcut<R, Q, F>(mut self, rewrite: fn(Option<&EndUser>, R) -> Option<Q>) -> Service
    where
        R: Request<Kind = kind::Handler>,
        Q: Request<Kind = kind::Query, Response = Attempt>,
        F: Request<Kind = kind::Handler, Response = R::Response>,
    {
        let rewrite = move |user: Option<&EndUser>, body: &[u8]| {
            let query = rewrite(user, decode(body).ok()?)?;
            Some((query.key(), encode(&query).ok()?))
        };
        let (query, finish) = (Endpoint::of::<Q>(), Endpoint::of::<F>());
        self.shortcuts.push(Shortcut { handler: R::ENDPOINT, query, finish, rewrite: Arc::new(rewrite) });
        self
    }

    #[doc(hidden)]
    pub fn shortcuts(&self) -> &[Shortcut] {
        &self.shortcuts
    }
}
