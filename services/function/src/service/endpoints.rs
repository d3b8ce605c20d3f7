//! Runs the function that handles the endpoints of a package.

use super::invoke::{self, Functions};
use crate::api::*;
use guest::effects::Effects;
use guest::endpoint::{Contract, PROJECT_PREFIX};
use guest::gateway::{Context, Invoker};
use guest::http::{HttpRequest, HttpResponse};
use guest::limit::{self, Client, Usage};
use guest::replies::{Retriable, id_for_worker};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner;
use std::sync::Arc;

/// One call of an endpoint.
pub struct EndpointCall<'a> {
    /// The function's name.
    pub function: &'a str,
    /// The endpoint's name.
    pub endpoint: &'a str,
    /// What the package has declared about the endpoint.
    pub contract: Arc<dyn Contract>,
    /// The end user or visitor who calls, if any.
    pub user: Option<&'a EndUser>,
    /// What a retry must repeat.
    pub fingerprint: &'a str,
    /// The endpoint's rate limits.
    pub limit: &'a [String],
}

impl EndpointCall<'_> {
    /// Returns the response that is stored under the request id, or else runs the function. `body` makes the body for
    /// the version that is about to run, or says why the request is not valid.
    pub async fn run<F: Future<Output = Result<String>>>(
        self,
        cx: &Cx,
        mut context: Context,
        body: Result<impl FnOnce(Arc<Loaded>) -> F>,
    ) -> Result<HttpResponse> {
        let (label, invocation) = self.identify(cx, &mut context)?;
        // A request that is not valid still gets its stored response, because an upgrade may have changed the schema.
        let is_announced = self.user.is_none() && body.is_ok();
        let name = self.function.to_string();
        let usage = self.usage(&label);
        let attempt = |effects: Arc<Effects>| async move {
            let body = body?;
            let loaded = inner::call(&cx.under(" load"), LoadRequest::default().name(name)).await.map_err(no_code)?;
            if loaded.function.name.starts_with(PROJECT_PREFIX) && !invoke::serves_project(&loaded) {
                return Err(FAILED.refuse("an ordinary function has replaced the endpoints' code: push it again"));
            }
            let loaded = Arc::new(loaded);
            let body = body(loaded.clone()).await?;
            limit::count::<Functions>(cx, &effects, usage).await?;
            let request = HttpRequest::post_json(format!("{}/", cx.node_context().public_url()), body);
            invoke::run_as(cx, &context, label, &loaded, request, effects, None).await
        };
        if is_announced { invocation.announce_and_run(attempt).await } else { invocation.run(attempt).await }
    }

    /// Works like [`EndpointCall::run`], but leaves the attempt to a worker. `work` gets the id for that worker.
    #[doc(hidden)]
    pub async fn delegate<F: Future<Output = Result<HttpResponse>>>(
        self,
        cx: &Cx,
        mut context: Context,
        work: Result<impl FnOnce(String) -> F>,
    ) -> Result<HttpResponse> {
        let (label, invocation) = self.identify(cx, &mut context)?;
        let is_announced = self.user.is_none() && work.is_ok() && !self.contract.only_reads();
        let id = id_for_worker(cx, &label, &context);
        let usage = self.usage(&label);
        let attempt = |effects: Arc<Effects>| async move {
            let work = work?;
            // The limit comes first, so that a refused call stores no journal.
            limit::count_if_run::<Functions, _>(cx, &effects, usage, || effects.delegate(work(id))).await
        };
        if is_announced { Box::pin(invocation.announce_and_run(attempt)).await } else { invocation.run(attempt).await }
    }

    fn usage(&self, label: &str) -> Usage {
        Usage::one(label.into(), self.limit, self.user.map(Client::from))
    }

    /// Gives the context a request id for this user alone, and returns the invocation with its label.
    fn identify<'c>(&self, cx: &'c Cx, context: &mut Context) -> Result<(String, Retriable<'c, Functions>)> {
        if let Some(user) = self.user {
            invoke::separate_user(context, &user.id);
        }
        // The label is part of the invocation's identity, and of the request id of each call that it makes.
        let label = invoke::label(&format!("{}/{}", self.function, self.endpoint));
        let invocation = Retriable::<Functions>::new(cx, &label, context).for_endpoint(self.contract.clone());
        let mut invocation = invocation.with_request(&self.fingerprint)?;
        // The code that makes this call may be serving a visitor.
        if self.user.is_some() || context.depth > 0 && context.invoker().0 == Invoker::Caller {
            invocation = invocation.for_end_user();
        }
        Ok((label, invocation))
    }

    /// Reads the code of a version.
    pub async fn read_code(cx: &Cx, loaded: &Loaded) -> Result<Vec<u8>> {
        invoke::read_code(cx, loaded).await
    }
}

/// Keeps a missing function from being mistaken for the endpoint's own `not_found`.
fn no_code(error: Error) -> Error {
    if error.is(&NOT_FOUND) { FAILED.refuse("the installation has no code: push it again") } else { error }
}
