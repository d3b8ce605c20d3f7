//! Public routes, through which a browser can reach a service without a token.
//!
//! A service declares a [`Route`] and converts each [`PublicRequest`] to the request of an `internal` endpoint that
//! returns [`Served`]. [`Links`] builds the URLs. The ingress handles the account, signatures, `ETag`, `Range`, and the
//! headers that stop user content from running as a page of the node. The `file` service is the one to copy.
//!
//! A service deliberately cannot set a header or choose the account that a public request runs as.

mod links;
mod served;
#[cfg(test)]
mod tests;

pub use links::{Links, Site};
pub use served::Served;

use crate::resume::Check;
use crate::{Endpoint, Reason, Request, Result, Service};
use std::sync::Arc;

/// The account that requests to a [`Route::shared`] run as. No real account has this name.
pub const ANYBODY: &str = "~public";

/// This cluster did not create the URL.
pub const NO_SUCH_LINK: Reason = Reason::not_found("no_such_link");
/// The link has expired, or its signature does not match the URL.
pub const LINK_EXPIRED: Reason = Reason::forbidden("link_expired");

/// A public route: all URLs under `/NAME/`, and those of the subdomain `NAME` of the public URL's host.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    name: &'static str,
    access: Access,
    unsigned_params: &'static [&'static str],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    Shared,
    Owned,
    Signed,
    Upload,
    /// An upload whose pieces may be sent before the earlier ones are stored.
    PipelinedUpload,
}

impl Route {
    /// Serves `GET /NAME/PATH` without an account. Use it for `shared` entities.
    pub const fn shared(name: &'static str) -> Route {
        Route { name, access: Access::Shared, unsigned_params: &[] }
    }

    /// Serves `GET /NAME/ACCOUNT/PATH` as the account that made the link. Anyone who has one link can change its path,
    /// so the endpoint must check that what it serves is public.
    pub const fn owned(name: &'static str) -> Route {
        Route { name, access: Access::Owned, unsigned_params: &[] }
    }

    /// Works like [`Route::owned`], but serves only the exact URLs that [`Links::signed`] made, until they expire.
    pub const fn signed(name: &'static str) -> Route {
        Route { name, access: Access::Signed, unsigned_params: &[] }
    }

    /// Works like [`Route::signed`], but for `PUT`. The endpoint gets one request for each piece of the body, and a
    /// piece may come twice. The `size` of its reply is the number of bytes received. A request that has no content and
    /// is not the last only asks for that size.
    pub const fn upload(name: &'static str) -> Route {
        Route { name, access: Access::Upload, unsigned_params: &[] }
    }

    /// Works like [`Route::upload`], but several pieces may be in flight. The endpoint must refuse a piece that leaves a
    /// gap, as [`Tx::upload`](crate::Tx::upload) does.
    #[doc(hidden)]
    pub const fn pipelined_upload(name: &'static str) -> Route {
        Route { name, access: Access::PipelinedUpload, unsigned_params: &[] }
    }

    /// Lets these query parameters of a signed link reach the service. The signature does not cover them, so whoever
    /// holds the link can choose their values.
    pub const fn with_unsigned_params(self, names: &'static [&'static str]) -> Route {
        Route { unsigned_params: names, ..self }
    }

    /// Returns the first segment of the route's paths.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns whether the route takes `PUT` instead of `GET`.
    pub fn is_upload(&self) -> bool {
        matches!(self.access, Access::Upload | Access::PipelinedUpload)
    }

    #[doc(hidden)]
    pub fn is_pipelined(&self) -> bool {
        self.access == Access::PipelinedUpload
    }

    /// Returns whether the route's links carry a signature.
    pub fn is_signed(&self) -> bool {
        self.access == Access::Signed || self.is_upload()
    }
}

/// A request to a public route.
#[derive(Clone, Debug, Default)]
pub struct PublicRequest {
    /// The decoded path that the link was made with. It has no control characters and no `.` or `..` segments.
    pub path: String,
    /// The offset of the first byte to return or, in an upload, the offset of `content`.
    pub at: i64,
    /// The ETag of the content that the ingress has started to send. The ingress sets it when it requests a further
    /// piece, and the client cannot set it.
    pub etag: String,
    /// Whether this is a `HEAD` request, which must change nothing.
    pub is_head: bool,
    /// A piece of an upload.
    pub content: Vec<u8>,
    /// Whether this is the last piece of an upload.
    pub is_last: bool,
    /// A check of an upload, which the endpoint must answer with [`Tx::check_upload`](crate::Tx::check_upload).
    pub check: Option<Check>,
    params: Vec<(String, String)>,
}

impl PublicRequest {
    /// Returns a query parameter, or an empty string. A signed request has only those that
    /// [`Route::with_unsigned_params`] names, because the signature does not cover them.
    pub fn param(&self, name: &str) -> &str {
        self.params.iter().find(|(given, _)| given == name).map_or("", |(_, value)| value)
    }
}

type RequestFn = dyn Fn(&PublicRequest) -> Result<Vec<u8>> + Send + Sync;

/// A route with the endpoint that serves it, for the ingress.
#[doc(hidden)]
#[derive(Clone)]
pub struct Routed {
    pub route: Route,
    pub endpoint: Endpoint,
    pub request: Arc<RequestFn>,
}

impl Service {
    /// Makes `route` public. `request` converts each public request to a request of an `internal` endpoint.
    pub fn route<R: Request<Response = Served>>(
        mut self,
        route: &Route,
        request: fn(&PublicRequest) -> Result<R>,
    ) -> Service {
        assert!(
            R::INTERNAL && R::SERVICE == self.name(),
            "the route /{} must use an internal endpoint of the same service",
            route.name
        );
        let request = Arc::new(move |visit: &PublicRequest| wire::endpoint::encode(&request(visit)?));
        self.routes.push(Routed { route: *route, endpoint: Endpoint::of::<R>(), request });
        self
    }

    #[doc(hidden)]
    pub fn routes(&self) -> &[Routed] {
        &self.routes
    }
}
