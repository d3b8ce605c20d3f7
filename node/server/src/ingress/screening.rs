//! Applies a service's [screen](sdk::screen) to a call. Every listener, the gateway and `commons test` share this.

use super::recent::{Question, RecentReplies};
use super::{IngressState, Operation, ResolvedEndpoint, never_empty};
use crate::accounts::installations::Route;
use crate::accounts::{self, Caller};
use actors::call::{Answer, Call, Dispatch};
use actors::call_id::CallId;
use actors::system::outcome::{OutcomeRequest, OutcomeResponse};
use bytes::Bytes;
use futures::future::BoxFuture;
use sdk::screen::{Ingress, Screen, Sender};
use serde_json::Value;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode};
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Format, Outcome};

/// The call on whose behalf a screen asks.
pub(super) struct Screening<'a> {
    pub dispatcher: &'a dyn Dispatch,
    /// A simulation reuses no replies, because its clock is not the real one.
    pub recent: Option<&'a RecentReplies>,
    pub account: &'a Arc<str>,
    pub route: &'a Route,
    pub scopes: Cow<'a, [String]>,
    pub sender: &'a Sender,
    pub active: Format,
    pub deadline: Instant,
    pub stale_ok: bool,
}

impl<'a> Screening<'a> {
    pub fn of(dispatcher: &'a dyn Dispatch, caller: &'a Caller, active: Format, deadline: Instant) -> Screening<'a> {
        let (account, route, scopes) = (caller.account(), caller.route(), caller.scopes());
        Screening {
            dispatcher,
            recent: None,
            account,
            route,
            scopes,
            sender: caller.sender(),
            active,
            deadline,
            stale_ok: false,
        }
    }

    /// Replaces `operation` with the one that reads this request, and returns the empty fields that it will ignore.
    pub async fn choose(&self, operation: &mut Arc<Operation>, request: &Value) -> Result<EmptyFields, Error> {
        let Some(screen) = operation.screen_for(request) else {
            return EmptyFields::declared(operation, request, self.sender);
        };
        let released = operation.released();
        if !(screen.is_exact)(self, &released.endpoint, request).await.map_err(|error| error.at(&released.id))? {
            let paths = operation.versions().map(|versions| screen.empty_fields(versions, request));
            return Ok(EmptyFields(paths.unwrap_or_default()));
        }
        *operation = operation.with_all_extensions().clone();
        operation.versions().map_or(Ok(()), |versions| screen.check_exactly(versions, request))?;
        Ok(EmptyFields::default())
    }

    /// Applies [`Screen::admit`]. A write that succeeded before its release became outdated passes, so that its retry
    /// gets the first reply (P5).
    pub async fn admit(&self, screen: &Screen, caller: &Caller, call: &Call) -> Result<(), Error> {
        let Err(refusal) = (screen.admit)(self, self.sender, &call.endpoint, &call.body).await else { return Ok(()) };
        let may_be_outdated = matches!(refusal.code, 409 | 503) && !call.endpoint.has(Property::ChangesDefinitions);
        if may_be_outdated && self.has_succeeded(caller, call).await? { Ok(()) } else { Err(refusal) }
    }

    async fn has_succeeded(&self, caller: &Caller, call: &Call) -> Result<bool, Error> {
        let RequestId::Caller(text) = &call.request_id else { return Ok(false) };
        let of_user =
            caller.has_id_of_end_user().then(|| CallId::end_user(&caller.end_user(), &call.body, &call.request_id));
        let id = of_user.flatten().unwrap_or_else(|| CallId::parse(text)).key().into();
        let request = OutcomeRequest { id, service: call.endpoint.service.into(), fence: false };
        let reply = self.send(Endpoint::of::<OutcomeRequest>(), encode(&request)?.into()).await?;
        Ok(decode::<OutcomeResponse>(&reply)?.calls.iter().any(|done| done.error.0.is_null()))
    }

    fn call(&self, endpoint: Endpoint, body: Bytes) -> Call {
        Call {
            account: self.account.clone(),
            endpoint,
            request_id: RequestId::None,
            deadline: self.deadline,
            trace: Default::default(),
            body,
            stale_ok: self.stale_ok,
        }
    }

    async fn send(&self, endpoint: Endpoint, body: Bytes) -> Result<Bytes, Error> {
        let call = self.call(accounts::callable(endpoint), body);
        let as_own = |error: Error| Error { id: String::new(), outcome: Outcome::NotRun, ..error };
        match self.dispatcher.call(call).await.map_err(as_own)? {
            Answer::Reply(reply) | Answer::Stale(reply) => Ok(reply),
            Answer::Items(_) => unreachable!("a query is not a stream"),
        }
    }
}

impl Ingress for Screening<'_> {
    fn query(&self, endpoint: Endpoint, body: Bytes, max_age: Duration) -> BoxFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move {
            if self.active < endpoint.since {
                return Ok(None);
            }
            let Some(recent) = self.recent.filter(|_| !max_age.is_zero()) else {
                return self.send(endpoint, body).await.map(Some);
            };
            let account = self.account.clone();
            let question = Question { account, service: endpoint.service, endpoint: endpoint.name, body };
            if let Some(reply) = recent.get(&question, max_age) {
                return Ok(Some(reply));
            }
            let asked = Instant::now();
            let reply = self.send(endpoint, question.body.clone()).await?;
            recent.insert(question, asked, &reply);
            Ok(Some(reply))
        })
    }

    fn may_call(&self, endpoint: &Endpoint) -> Result<(), Error> {
        self.route.allow_indirect(&self.scopes, endpoint)
    }
}

impl IngressState {
    /// Works like [`Screening::choose`], but applies the caller's quotas before it looks up an edition.
    pub(super) async fn apply_edition(
        &self,
        caller: &mut Caller,
        operation: &mut Arc<Operation>,
        request: &Value,
        deadline: Instant,
        stale_ok: bool,
    ) -> Result<EmptyFields, Error> {
        if operation.screen_for(request).is_none() {
            return EmptyFields::declared(operation, request, caller.sender());
        }
        // Few calls come here, so the others do not carry this large future.
        Box::pin(async move {
            let active = self.status.active_format();
            let screening = Screening { stale_ok, ..Screening::of(&*self.dispatch, caller, active, deadline) };
            let call = screening.call(operation.released().endpoint.clone(), Bytes::new());
            caller.admit_early(&call).await?;
            let screening = Screening { stale_ok, ..Screening::of(&*self.dispatch, caller, active, deadline) };
            screening.choose(operation, request).await
        })
        .await
    }
}

/// The paths of the fields that a request gives as null or empty, and that count as left out without an edition.
#[derive(Default)]
pub struct EmptyFields(pub Vec<String>);

impl EmptyFields {
    /// Checks a request that needs no screen for the fields that its endpoint declares as [never empty](never_empty).
    fn declared(operation: &Operation, request: &Value, sender: &Sender) -> Result<EmptyFields, Error> {
        operation
            .versions()
            .map_or(Ok(vec![]), |versions| never_empty::check(versions, request, sender))
            .map(EmptyFields)
    }

    /// Returns the paths as they appear among unknown fields in a text for people.
    pub fn labelled(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|path| format!("{path} (empty)"))
    }

    /// Adds a warning about each field to a reply, if its type has `warnings`.
    pub fn warn(&self, resolved: &ResolvedEndpoint, reply: &mut Bytes) {
        let warned = || {
            let mut json = (resolved.endpoint.response_to_json)(reply).ok()?;
            let warning = |path| Value::from(format!("{path}: it is null or empty, so the call runs without it"));
            json.get_mut("warnings")?.as_array_mut()?.extend(self.0.iter().map(warning));
            (resolved.endpoint.response_from_json)(json).ok()
        };
        if !self.0.is_empty()
            && let Some(warned) = warned()
        {
            *reply = warned.into();
        }
    }
}
