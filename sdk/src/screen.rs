//! The checks that a service makes before the ingress dispatches its calls.
//!
//! A service's functions do not see who sent a request, and the ingress does not know the addressed data. A [`Screen`]
//! joins the two. It changes no request, so retries keep their payload hashes.

use crate::{Endpoint, Reason, Request, Result, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};

/// The text of a [`Release`] is malformed.
pub const BAD_RELEASE: Reason = Reason::bad_request("bad_release");

/// The maximum length of the text of a [`Release`].
pub const RELEASE_BYTES_MAX: usize = 512;

/// The form of a project's data that a page or a version of code was written for. Its text is `PROJECT/NUMBER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    pub project: String,
    /// The number of the project's newest migration that changes values in place, or 0.
    pub number: u64,
}

impl Release {
    pub fn parse(text: &str) -> Result<Release> {
        let parts = text.rsplit_once('/').filter(|_| text.len() <= RELEASE_BYTES_MAX);
        parts
            .and_then(|(project, number)| Some(Release { project: project.into(), number: number.parse().ok()? }))
            .ok_or_else(|| BAD_RELEASE.because("release: must be a project's name and a number, such as shop/3"))
    }
}

/// What the page or the code that makes a call says about itself. It can only make the call stricter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sender {
    pub release: Option<Release>,
}

impl Sender {
    /// Reads the text of a release, which is empty if the sender has none.
    pub fn parse(release: &str) -> Result<Sender> {
        Ok(Sender { release: (!release.is_empty()).then(|| Release::parse(release)).transpose()? })
    }
}

/// What the ingress offers to a [`Screen`] during one call.
pub trait Ingress: Sync {
    /// Runs a query in the call's account, or reuses the reply to one that began less than `max_age` ago.
    fn query(&self, endpoint: Endpoint, body: Bytes, max_age: Duration) -> BoxFuture<'_, Result<Bytes>>;
    /// Fails unless the caller may also call this endpoint.
    fn may_call(&self, endpoint: &Endpoint) -> Result<()>;
    /// Returns whether the call comes from deployed code.
    fn is_deployed_code(&self) -> bool;
}

/// The typed form of [`Ingress::query`].
pub async fn ask<Q>(ingress: &dyn Ingress, request: Q, max_age: Duration) -> Result<Q::Response>
where
    Q: Request<Kind = kind::Query>,
{
    let body = encode(&request)?.into();
    let reply = ingress.query(Endpoint::of::<Q>(), body, max_age).await?;
    decode(&reply)
}

type Admit = for<'a> fn(&'a dyn Ingress, &'a Sender, &'a Endpoint, &'a [u8]) -> BoxFuture<'a, Result<()>>;

/// The checks of one service.
pub struct Screen {
    /// Checks an encoded request if it comes from deployed code, has a release, or changes definitions.
    pub admit: Admit,
}

impl Service {
    /// Has the ingress apply `screen` to the service's calls.
    #[doc(hidden)]
    pub fn screened(mut self, screen: &'static Screen) -> Service {
        self.screen = Some(screen);
        self
    }

    #[doc(hidden)]
    pub fn screen(&self) -> Option<&'static Screen> {
        self.screen
    }
}
