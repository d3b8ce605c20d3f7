//! Applies the rate limits of an endpoint, a function or an app.

pub use crate::rates::{Client, LIMIT_REACHED, LIMITS, Usage, check, network};

use crate::attempts::GuestService;
use crate::effects::Effects;
use crate::http::{ADDRESS_HEADER, HttpRequest, HttpResponse};
use crate::journal::entry::digest;
use crate::rates::{self, LimitedService};
use crate::visitors;
use sdk::{Bytes, Cx, Result, Service};
use std::marker::PhantomData;
use wire::Outcome;

#[derive(Clone, Default)]
struct Limited<S>(PhantomData<S>);

impl<S: GuestService> LimitedService for Limited<S> {
    const NAME: &'static str = S::NAME;
}

/// Adds the counts and their command to a service.
pub fn declare<S: GuestService>(service: Service) -> Service {
    rates::declare::<Limited<S>>(service)
}

/// Returns the sender of a request to a public URL, from the headers that only the node can set.
pub fn visitor(request: &HttpRequest) -> Client {
    let address = request.headers.iter().find(|header| header.name == ADDRESS_HEADER);
    let ip = address.map(|header| header.value.clone()).unwrap_or_default();
    Client::default().user(visitors::user_id(request).unwrap_or_default()).ip(ip)
}

/// Counts an attempt that is about to run. A retry that gets a stored response, or joins another, makes no attempt.
pub async fn count<S: GuestService>(cx: &Cx, attempt: &Effects, usage: Usage) -> Result<()> {
    rates::count::<Limited<S>>(cx, of_attempt(attempt, usage)).await.map(drop)
}

/// Works like [`count`] and then runs `work`. If that fails with the outcome `not_run`, the usage is given back.
pub async fn count_if_run<S: GuestService, F: Future<Output = Result<HttpResponse>>>(
    cx: &Cx,
    attempt: &Effects,
    usage: Usage,
    work: impl FnOnce() -> F,
) -> Result<HttpResponse> {
    let usage = of_attempt(attempt, usage);
    let counted_at = rates::count::<Limited<S>>(cx, usage.clone()).await?;
    let result = work().await;
    if counted_at.is_some() && result.as_ref().is_err_and(|error| error.outcome == Outcome::NotRun) {
        // If this fails, the attempt stays counted. The caller needs the error of the work.
        let _ = rates::count::<Limited<S>>(cx, Usage { counted_at, ..usage }).await;
    }
    result
}

fn of_attempt(attempt: &Effects, mut usage: Usage) -> Usage {
    if let Some(store) = attempt.store.as_ref().filter(|_| !usage.limits.is_empty()) {
        // Another request under the id of a failed one is no retry. It could be another guess of a password.
        usage.call = Bytes(digest(&(&store.invocation, &attempt.caller.fingerprint)).to_vec());
    }
    usage
}
