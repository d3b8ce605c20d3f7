//! The way a service calls a provider, which is a server outside the cluster that the operator chooses in settings.
//!
//! ```
//! use sdk::prelude::*;
//! use sdk::provider::{Auth, Provider};
//! use sdk::settings::Setting;
//! use std::time::Duration;
//!
//! static API: Setting = Setting::url("tide.api", "The base URL of the tide server.").default("https://tides.example");
//! static KEY: Setting = Setting::text("tide.key", "The key for the tide server.").secret();
//! static TIDES: Provider = Provider::new("tides", &API).auth(Auth::Bearer(&KEY));
//!
//! #[derive(Deserialize)]
//! struct Level {
//!     metres: f64,
//! }
//!
//! async fn level(cx: &Cx, port: &str) -> Result<f64> {
//!     let request = TIDES.get("/v1/ports").segment(port).query("units", "metric");
//!     let reply = request.cache(Duration::from_secs(60), Duration::from_secs(3600)).json::<Level>(cx).await?;
//!     Ok(reply.value.metres)
//! }
//! ```
//!
//! A request passes through these steps on the node that runs it:
//!
//! 1. A missing setting fails the call at once with 503.
//! 2. A fresh cached reply is returned. Equal cacheable requests that are in flight share one call.
//! 3. The circuit breaker, the provider's rate limit and the account's [`Allowance`] must admit the call.
//! 4. The call is sent. A safe one is retried twice, and `Retry-After` is honoured. A paid one that may have run is not.
//! 5. The status is mapped to one of this module's errors, and the body is decoded. Only a reply that decodes is cached.
//! 6. If the provider has failed, a stale cached reply is returned in place of the error.

mod allowance;
mod cache;
pub(crate) mod check;
mod errors;
mod health;
mod request;
mod send;
mod state;

pub use allowance::{ALLOWANCE_USED, Allowance};
pub(crate) use allowance::{COUNTER, SHARES, USED_UP, USED_UP_NAME, observe_used_up, spend_endpoint};
pub use check::{CheckRequest, CheckResponse};
pub use errors::{
    PROVIDER_DOWN, PROVIDER_FAILED, PROVIDER_LIMITED, PROVIDER_NOT_FOUND, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED,
    from_json, status_error,
};
pub use health::RATE_LIMITS;
pub use request::{ProviderRequest, encode};
pub use state::{ProviderStats, Providers};

use crate::fetch::Method;
use crate::settings::Setting;
use crate::{Cx, Result, Time};
use std::time::Duration;

/// How a provider's credentials are sent. Each variant names the settings that hold them.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Auth {
    /// `Authorization: Bearer KEY`.
    Bearer(&'static Setting),
    /// `Authorization: Basic …` with a user name and a password.
    Basic(&'static Setting, &'static Setting),
    /// A header with this name.
    Header(&'static str, &'static Setting),
    /// A query parameter with this name.
    Query(&'static str, &'static Setting),
}

/// The declaration of a provider. Register it with [`Service::provider`](crate::Service::provider).
///
/// Providers with the same name and base URL share their rate limit and circuit breaker, also between services.
#[derive(Clone, Copy, Debug)]
pub struct Provider {
    name: &'static str,
    base: &'static Setting,
    auth: Option<Auth>,
    is_auth_optional: bool,
    public_rate: Option<(u32, Duration)>,
    timeout: Duration,
}

/// A decoded reply, with its source and age. Responses pass these on as `source`, `updated` and `stale`.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Reply<T> {
    pub value: T,
    /// The provider's name.
    pub source: &'static str,
    /// When the provider sent the reply.
    pub updated: Time,
    /// Whether this is an expired reply that is served because the provider has failed.
    pub stale: bool,
}

impl Provider {
    /// Declares a provider. `name` appears in replies, errors and metrics, and `base` holds the base URL.
    pub const fn new(name: &'static str, base: &'static Setting) -> Provider {
        Provider {
            name,
            base,
            auth: None,
            is_auth_optional: false,
            public_rate: None,
            timeout: Duration::from_secs(10),
        }
    }

    /// Sets the credentials that every request needs.
    pub const fn auth(self, auth: Auth) -> Provider {
        Provider { auth: Some(auth), ..self }
    }

    /// Sets credentials that are sent only if the operator has set them.
    pub const fn optional_auth(self, auth: Auth) -> Provider {
        Provider { auth: Some(auth), is_auth_optional: true, ..self }
    }

    /// Sets the rate limit of the public server, which applies while the base URL is the default. The cluster's nodes
    /// share it equally. An operator can set any provider's limit in [`RATE_LIMITS`].
    pub const fn public_rate(self, calls: u32, per: Duration) -> Provider {
        assert!(calls > 0, "a rate limit admits at least one call");
        Provider { public_rate: Some((calls, per)), ..self }
    }

    /// Sets the time for a call with all of its retries, which is 10 s by default and 120 s at most.
    pub const fn timeout(self, timeout: Duration) -> Provider {
        Provider { timeout, ..self }
    }

    /// Returns the provider's name.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// Returns whether every setting that a request needs has a value.
    pub fn is_configured(&self, cx: &Cx) -> Result<bool> {
        let needed = if self.is_auth_optional { 1 } else { usize::MAX };
        let settings = cx.settings();
        self.settings().take(needed).try_fold(true, |all, setting| Ok(all && settings.get(setting)?.is_some()))
    }

    /// Starts a `GET` request. `path` follows the base URL; add a caller's text with [`ProviderRequest::segment`] or
    /// [`ProviderRequest::query`].
    pub fn get(&'static self, path: &'static str) -> ProviderRequest {
        self.request(Method::Get, path)
    }

    /// Starts a `POST` request, which is not retried unless it is marked as [`ProviderRequest::safe`].
    pub fn post(&'static self, path: &'static str) -> ProviderRequest {
        self.request(Method::Post, path)
    }

    /// Starts a request with any method.
    pub fn request(&'static self, method: Method, path: &'static str) -> ProviderRequest {
        ProviderRequest::new(self, method, path)
    }

    /// Returns the setting of the base URL, followed by those of the credentials.
    pub(crate) fn settings(&self) -> impl Iterator<Item = &'static Setting> + use<> {
        let credentials = match self.auth {
            Some(Auth::Basic(user, password)) => [Some(user), Some(password)],
            Some(Auth::Bearer(key) | Auth::Header(_, key) | Auth::Query(_, key)) => [Some(key), None],
            None => [None, None],
        };
        std::iter::once(self.base).chain(credentials.into_iter().flatten())
    }
}
