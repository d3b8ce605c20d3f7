//! [`ProviderRequest`], the builder of one call to a provider.

use super::{Allowance, Auth, Provider};
use crate::fetch::{ChosenBy, Fetch, FetchOptions, Fetched, Method, Redirects};
use crate::settings::Settings;
use crate::{Error, Result};
use base64::Engine;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;
use wire::error::reasons;

/// Everything except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Percent-encodes text for a path segment, a query or a form.
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// A request that has not been sent yet. Start one with [`Provider::get`] or [`Provider::post`].
#[must_use]
#[derive(Clone)]
pub struct ProviderRequest {
    pub(super) provider: &'static Provider,
    /// The request without credentials. Its URL is only the part of the path that follows the base URL.
    fetch: Fetch,
    query: Vec<String>,
    elsewhere: Option<String>,
    invalid: Option<Error>,
    pub(super) is_safe: bool,
    pub(super) accepted: &'static [u16],
    pub(super) lifetime: Option<Lifetime>,
    pub(super) is_per_account: bool,
    pub(super) cost: Option<(&'static Allowance, u64)>,
    pub(super) resource: Option<String>,
    pub(super) may_fail_on_input: bool,
    pub(super) explain: Option<Arc<Explain>>,
}

type Explain = dyn Fn(Error, &Fetched) -> Error + Send + Sync;

/// How long after its arrival a cached reply is fresh, and for how much longer it may be served as stale.
#[derive(Clone, Copy)]
pub(super) struct Lifetime {
    pub fresh: Duration,
    pub stale: Duration,
}

/// A request with the settings applied. It holds credentials, so it has no `Debug`.
pub(super) struct Prepared {
    pub fetch: Fetch,
    pub options: FetchOptions,
    /// Whether the server is the provider's default one.
    pub is_public: bool,
    /// The scheme, host and port.
    pub server: String,
}

impl ProviderRequest {
    pub(super) fn new(provider: &'static Provider, method: Method, path: &str) -> ProviderRequest {
        ProviderRequest {
            provider,
            fetch: Fetch { method, url: path.into(), timeout: provider.timeout, ..Fetch::default() },
            query: vec![],
            elsewhere: None,
            invalid: None,
            is_safe: matches!(method, Method::Get | Method::Head),
            accepted: &[],
            lifetime: None,
            is_per_account: false,
            cost: None,
            resource: None,
            may_fail_on_input: false,
            explain: None,
        }
    }

    /// Appends a slash and one percent-encoded path segment. An empty segment, `.` and `..` fail the request with 400.
    pub fn segment(mut self, text: impl Display) -> ProviderRequest {
        let text = text.to_string();
        if matches!(text.as_str(), "" | "." | "..") {
            self.invalid = Some(reasons::BAD_FIELD.refuse(format!("{text:?} is not a valid name")));
        }
        self.fetch.url = format!("{}/{}", self.fetch.url, encode(&text));
        self
    }

    /// Appends text to the path without encoding it. It must not contain a caller's unchecked text.
    pub fn raw_path(mut self, text: &str) -> ProviderRequest {
        self.fetch.url.push_str(text);
        self
    }

    /// Adds a percent-encoded query parameter.
    pub fn query(mut self, name: &str, value: impl Display) -> ProviderRequest {
        self.query.push(format!("{}={}", encode(name), encode(&value.to_string())));
        self
    }

    /// Adds a query parameter if it has a value.
    pub fn query_if(self, name: &str, value: Option<impl Display>) -> ProviderRequest {
        match value {
            Some(value) => self.query(name, value),
            None => self,
        }
    }

    /// Adds a header.
    pub fn header(mut self, name: &str, value: impl Into<String>) -> ProviderRequest {
        self.fetch = self.fetch.header(name, value);
        self
    }

    /// Sets the body and its content type.
    pub fn body(mut self, content_type: &str, body: impl Into<Vec<u8>>) -> ProviderRequest {
        self.fetch.body = body.into();
        self.header("content-type", content_type)
    }

    /// Sets a JSON body.
    pub fn json_body(mut self, body: &impl Serialize) -> ProviderRequest {
        let json = serde_json::to_vec(body);
        self.invalid = self.invalid.or(json.as_ref().err().map(|why| reasons::BAD_BODY.refuse(why.to_string())));
        self.body("application/json", json.unwrap_or_default())
    }

    /// Sets a URL-encoded form as the body.
    pub fn form_body(self, fields: &[(&str, &str)]) -> ProviderRequest {
        let pairs: Vec<String> =
            fields.iter().map(|(name, value)| format!("{}={}", encode(name), encode(value))).collect();
        self.body("application/x-www-form-urlencoded", pairs.join("&"))
    }

    /// Replaces the base URL with one that a caller or another server supplied. The request must then pass the check
    /// for forbidden addresses, and carries none of the provider's credentials.
    pub fn at(self, url: impl Into<String>) -> ProviderRequest {
        ProviderRequest { elsewhere: Some(url.into()), ..self }
    }

    /// Sets the most bytes of the response, which is 8 MiB by default.
    pub fn max_body(mut self, bytes: usize) -> ProviderRequest {
        self.fetch.max_body = bytes;
        self
    }

    /// Declares that the request has no effect, so that it may be retried and may follow redirects. `GET` is safe.
    pub fn safe(self) -> ProviderRequest {
        ProviderRequest { is_safe: true, ..self }
    }

    /// Passes responses with these statuses to the decoder, in addition to 2xx. They are otherwise mapped to errors.
    pub fn accept(self, statuses: &'static [u16]) -> ProviderRequest {
        ProviderRequest { accepted: statuses, ..self }
    }

    /// Caches the reply in this node's memory. It is reused for `fresh`, and for `stale` after that if the provider
    /// fails. A cached request must be safe, so this implies [`ProviderRequest::safe`].
    pub fn cache(self, fresh: Duration, stale: Duration) -> ProviderRequest {
        ProviderRequest { lifetime: Some(Lifetime { fresh, stale }), ..self.safe() }
    }

    /// Caches the reply for the calling account only. Use it when the request contains a caller's own text, such as a
    /// prompt or an address, because the age of a shared reply would reveal that another account made the same request.
    pub fn per_account(self) -> ProviderRequest {
        ProviderRequest { is_per_account: true, ..self }
    }

    /// Charges the account's allowance when the provider is really called, and not for a cached reply. Such a request
    /// is paid for, so even a safe one is retried only if the provider certainly did not run it.
    pub fn costs(self, allowance: &'static Allowance, amount: u64) -> ProviderRequest {
        ProviderRequest { cost: Some((allowance, amount)), ..self }
    }

    /// Names a part of the provider, such as a model, that has its own limits and can fail independently. It gets its
    /// own circuit breaker, and a 429 pauses only the requests for it. The provider's rate limit stays shared.
    pub fn resource(self, name: impl Into<String>) -> ProviderRequest {
        ProviderRequest { resource: Some(name.into()), ..self }
    }

    /// Says that the server answers some inputs with status 500 or an unusable reply. Such an answer then does not count
    /// towards the circuit breaker, so that one caller cannot lock out the others.
    pub fn may_fail_on_input(self) -> ProviderRequest {
        ProviderRequest { may_fail_on_input: true, ..self }
    }

    /// Lets `explain` replace the error for a status that is not accepted. It gets that error and the response with the
    /// first 16 KiB of its body. The body may repeat the credentials, so remove them from any text that is quoted.
    pub fn explain(self, explain: impl Fn(Error, &Fetched) -> Error + Send + Sync + 'static) -> ProviderRequest {
        ProviderRequest { explain: Some(Arc::new(explain)), ..self }
    }

    pub(super) fn prepare(&self, settings: &Settings) -> Result<Prepared> {
        if let Some(error) = &self.invalid {
            return Err(error.clone());
        }
        let (mut fetch, mut query) = (self.fetch.clone(), self.query.clone());
        let (base, chosen_by) = match &self.elsewhere {
            Some(url) => (url.clone(), ChosenBy::Caller),
            None => {
                let base = settings.require(self.provider.base)?;
                self.authenticate(settings, &mut fetch, &mut query)?;
                (base, ChosenBy::Operator)
            }
        };
        fetch.url = format!("{base}{}", fetch.url);
        if !query.is_empty() {
            let separator = if fetch.url.contains('?') { '&' } else { '?' };
            fetch.url = format!("{}{separator}{}", fetch.url, query.join("&"));
        }
        let url = fetch.check()?;
        let redirects = if self.is_safe { Redirects::Follow } else { Redirects::Return };
        Ok(Prepared {
            fetch,
            options: FetchOptions::default().chosen_by(chosen_by).redirects(redirects),
            is_public: self.elsewhere.is_some() || self.provider.base.default == Some(&base),
            server: format!("{} {}:{}", url.https, url.host, url.port),
        })
    }

    fn authenticate(&self, settings: &Settings, fetch: &mut Fetch, query: &mut Vec<String>) -> Result<()> {
        let Some(auth) = self.provider.auth else { return Ok(()) };
        let mut values = vec![];
        for setting in self.provider.settings().skip(1) {
            match settings.get(setting)? {
                Some(value) => values.push(value),
                None if self.provider.is_auth_optional => return Ok(()),
                None => return Err(setting.missing()),
            }
        }
        let secret = values.join(":");
        let mut header = |name: &str, value: String| fetch.headers.push((name.into(), value));
        match auth {
            Auth::Bearer(_) => header("authorization", format!("Bearer {secret}")),
            Auth::Basic(..) => {
                header("authorization", format!("Basic {}", base64::prelude::BASE64_STANDARD.encode(secret)))
            }
            Auth::Header(name, _) => header(name, secret),
            Auth::Query(name, _) => query.push(format!("{name}={}", encode(&secret))),
        }
        Ok(())
    }
}
