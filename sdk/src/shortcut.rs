//! Shortcuts, with which the ingress sends a call straight to the one query that answers it, instead of to its handler.

use crate::end_user::EndUser;
use crate::{Endpoint, Key, Request, Service};
use std::sync::Arc;
use wire::endpoint::{decode, encode, kind};

type Rewrite = dyn Fn(Option<&EndUser>, &[u8]) -> Option<(Key, Vec<u8>)> + Send + Sync;

/// A query that can answer some calls of a handler. It may be used once the query's format is active.
#[derive(Clone)]
pub struct Shortcut {
    /// The name of the handler.
    pub handler: &'static str,
    pub query: Endpoint,
    /// Turns a valid request of the handler into the query's key and request, if the query can answer it.
    pub rewrite: Arc<Rewrite>,
}

impl Service {
    /// Lets the query `Q` answer those calls of the handler `R` for which `rewrite` returns a request. The answer must
    /// be the handler's own or, if there is an end user, that of the function for end users.
    #[doc(hidden)]
    pub fn shortcut<R, Q>(mut self, rewrite: fn(Option<&EndUser>, R) -> Option<Q>) -> Service
    where
        R: Request<Kind = kind::Handler>,
        Q: Request<Kind = kind::Query, Response = R::Response>,
    {
        let rewrite = move |user: Option<&EndUser>, body: &[u8]| {
            let query = rewrite(user, decode(body).ok()?)?;
            Some((query.key(), encode(&query).ok()?))
        };
        self.shortcuts.push(Shortcut { handler: R::ENDPOINT, query: Endpoint::of::<Q>(), rewrite: Arc::new(rewrite) });
        self
    }

    #[doc(hidden)]
    pub fn shortcuts(&self) -> &[Shortcut] {
        &self.shortcuts
    }
}
