//! The checks with which a service applies [editions](wire::edition) before the ingress dispatches its calls.
//!
//! A service's functions see neither the JSON of a request nor who sent it, and the ingress does not know which edition
//! the addressed data has. A [`Screen`] joins the two. It changes no request, so retries keep their payload hashes.

use crate::{Endpoint, Reason, Request, Result, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde_json::Value;
use std::time::Duration;
use wire::Edition;
use wire::edition::BAD_EDITION;
use wire::endpoint::{decode, encode, kind};
use wire::extension::Versions;
use wire::unknown::Strictness;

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
            .ok_or_else(|| BAD_EDITION.because("release: must be a project's name and a number, such as shop/3"))
    }
}

/// What the page or the code that makes a call says about itself. It can only make the call stricter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sender {
    pub edition: Edition,
    pub release: Option<Release>,
}

impl Sender {
    /// Reads an edition, which is 0 if none is given, and a release, which may be empty. Edition 2026 has none.
    pub fn parse(edition: i32, release: &str) -> Result<Sender> {
        let mut sender = Sender { edition: Edition::given(edition)?.unwrap_or_default(), release: None };
        if sender.is_strict() && !release.is_empty() {
            sender.release = Some(Release::parse(release)?);
        }
        Ok(sender)
    }

    /// Returns whether the sender's unknown fields are refused, and all its calls must pass [`Screen::admit`].
    pub fn is_strict(&self) -> bool {
        self.edition >= Edition::E2027
    }
}

/// What the ingress offers to a [`Screen`] during one call.
pub trait Ingress: Sync {
    /// Runs a query in the call's account, or reuses the reply to one that began less than `max_age` ago. Returns
    /// `None` until the query's format is active.
    fn query(&self, endpoint: Endpoint, body: Bytes, max_age: Duration) -> BoxFuture<'_, Result<Option<Bytes>>>;
    /// Fails unless the caller may also call this endpoint.
    fn may_call(&self, endpoint: &Endpoint) -> Result<()>;
}

/// The typed form of [`Ingress::query`].
pub async fn ask<Q>(ingress: &dyn Ingress, request: Q, max_age: Duration) -> Result<Option<Q::Response>>
where
    Q: Request<Kind = kind::Query>,
{
    let body = encode(&request)?.into();
    let reply = ingress.query(Endpoint::of::<Q>(), body, max_age).await?;
    reply.map(|reply| decode(&reply)).transpose()
}

type IsExact = for<'a> fn(&'a dyn Ingress, &'a Endpoint, &'a Value) -> BoxFuture<'a, Result<bool>>;
type Admit = for<'a> fn(&'a dyn Ingress, &'a Sender, &'a Endpoint, &'a [u8]) -> BoxFuture<'a, Result<()>>;

/// The checks of one service.
pub struct Screen {
    /// The fields, at any depth, that widen a call if they are null or empty, and the reason for refusing each.
    pub never_empty: &'static [(&'static str, Reason)],
    /// Returns whether the data that a JSON request addresses wants it read *exactly*: with the extensions that need an
    /// edition, and without unknown or empty fields. It is not asked about a [plain](Screen::is_plain) request.
    pub is_exact: IsExact,
    /// Checks an encoded request if its sender is strict or its endpoint changes definitions.
    pub admit: Admit,
}

impl Screen {
    /// Returns whether a request means the same in every edition. `versions` are those without an edition.
    pub fn is_plain(&self, versions: &Versions, request: &Value) -> bool {
        versions.is_plain(request, self.never_empty)
    }

    /// Returns the paths of the fields of [`Screen::never_empty`] that are null or empty.
    pub fn empty_fields(&self, versions: &Versions, request: &Value) -> Vec<String> {
        versions.empty_fields(request, self.never_empty).into_iter().map(|(path, _)| path).collect()
    }

    /// Refuses a request that has an unknown or an empty field.
    pub fn check_exactly(&self, versions: &Versions, request: &Value) -> Result<()> {
        versions.unknown_fields(request, Strictness::Strict)?;
        let Some((path, reason)) = versions.empty_fields(request, self.never_empty).into_iter().next() else {
            return Ok(());
        };
        Err(reason.refuse(format!("{path}: must not be null or empty")).at(&versions.released().id()))
    }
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
