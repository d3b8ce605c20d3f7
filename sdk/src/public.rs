//! Public routes: what a browser may ask of a service without a key.
//!
//! A service declares a [`Route`] and turns each [`Visit`] into the request of an `internal` endpoint that answers [`Served`].
//! [`Links`] makes the addresses. The door does the rest: whose account it is, signatures, `ETag`, `Range`, and the headers that keep
//! users' content from running as a page of the node. `services/src/file/public.rs` is the one to copy from.
//!
//! Absent on purpose: a way for a service to set a header, or to name the account that a visit runs as.

mod links;
mod served;
#[cfg(test)]
mod tests;

pub use links::{Links, Site};
pub use served::Served;

use crate::{Endpoint, Reason, Request, Result, Service};
use std::sync::Arc;

/// The account that visits of a [`Route::shared`] run as. No real account has this name.
pub const ANYBODY: &str = "~public";

/// This cluster made no such address.
pub const NO_SUCH_LINK: Reason = Reason::not_found("no_such_link");
/// The link has expired, or its signature is not for this address.
pub const LINK_EXPIRED: Reason = Reason::forbidden("link_expired");

/// All addresses below `/NAME/`, and those of the host `NAME.` + the public URL's host.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    name: &'static str,
    access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    Shared,
    Owned,
    Signed,
    Upload,
}

impl Route {
    /// `GET /NAME/PATH`, as no account: for `shared` entities.
    pub const fn shared(name: &'static str) -> Route {
        Route { name, access: Access::Shared }
    }

    /// `GET /NAME/ACCOUNT/PATH`, as the account that made the link. Whoever has one link can change its path: the endpoint has to
    /// check that what it serves is public.
    pub const fn owned(name: &'static str) -> Route {
        Route { name, access: Access::Owned }
    }

    /// As [`Route::owned`], but only for the very addresses that [`Links::signed`] made, until they expire.
    pub const fn signed(name: &'static str) -> Route {
        Route { name, access: Access::Signed }
    }

    /// As [`Route::signed`], for `PUT`: one visit for each piece of the body, which may come twice. The answer's `size` is how much
    /// has arrived; a visit without content that is not the last only asks for that.
    pub const fn upload(name: &'static str) -> Route {
        Route { name, access: Access::Upload }
    }

    /// The first segment of its paths.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Whether it takes `PUT` instead of `GET`.
    pub fn is_upload(&self) -> bool {
        self.access == Access::Upload
    }

    /// Whether its links carry a signature.
    pub fn is_signed(&self) -> bool {
        matches!(self.access, Access::Signed | Access::Upload)
    }
}

/// What somebody asks of a route.
#[derive(Clone, Debug, Default)]
pub struct Visit {
    /// The path that the link was made with: decoded, without control characters or a segment `.` or `..`.
    pub path: String,
    /// The first byte wanted; of an upload, how many come before `content`.
    pub at: i64,
    /// When the door asks for a further piece: the tag of the content that it has begun to send. Never a visitor's own word.
    pub etag: String,
    /// It is a `HEAD`, which must change nothing.
    pub is_head: bool,
    /// A piece of an upload.
    pub content: Vec<u8>,
    /// The upload ends with this piece.
    pub is_last: bool,
    params: Vec<(String, String)>,
}

impl Visit {
    /// A query parameter; empty if there is none. A signed visit has none, since no signature covers them.
    pub fn param(&self, name: &str) -> &str {
        self.params.iter().find(|(given, _)| given == name).map_or("", |(_, value)| value)
    }
}

type RequestFn = dyn Fn(&Visit) -> Result<Vec<u8>> + Send + Sync;

/// A route and the endpoint behind it, for doors.
#[doc(hidden)]
#[derive(Clone)]
pub struct Routed {
    pub route: Route,
    pub endpoint: Endpoint,
    pub request: Arc<RequestFn>,
}

impl Service {
    /// Opens `route` to everybody: `request` says what each visit asks of an `internal` endpoint.
    pub fn route<R: Request<Response = Served>>(mut self, route: &Route, request: fn(&Visit) -> Result<R>) -> Service {
        assert!(
            R::INTERNAL && R::SERVICE == self.name(),
            "/{} must lead to an internal endpoint of its own",
            route.name
        );
        let request = Arc::new(move |visit: &Visit| wire::endpoint::encode(&request(visit)?));
        self.routes.push(Routed { route: *route, endpoint: Endpoint::of::<R>(), request });
        self
    }

    #[doc(hidden)]
    pub fn routes(&self) -> &[Routed] {
        &self.routes
    }
}
