//! Applies a service's [screen](sdk::screen) to a call. Every listener, the gateway and `commons test` share this.

use super::recent::{Question, RecentReplies};
use crate::accounts::installations::Route;
use crate::accounts::{self, Caller};
use actors::call::{Answer, Call, Dispatch};
use actors::call_id::CallId;
use actors::system::outcome::{OutcomeRequest, OutcomeResponse};
use bytes::Bytes;
use futures::future::BoxFuture;
use sdk::screen::{Ingress, Screen, Sender};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode};
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome};

/// The call on whose behalf a screen asks.
pub(super) struct Screening<'a> {
    pub dispatcher: &'a dyn Dispatch,
    /// A simulation reuses no replies, because its clock is not the real one.
    pub recent: Option<&'a RecentReplies>,
    pub account: &'a Arc<str>,
    pub route: &'a Route,
    pub scopes: Cow<'a, [String]>,
    pub sender: &'a Sender,
    pub is_deployed_code: bool,
    pub deadline: Instant,
}

impl<'a> Screening<'a> {
    pub fn of(
        dispatcher: &'a dyn Dispatch,
        recent: &'a RecentReplies,
        caller: &'a Caller,
        deadline: Instant,
    ) -> Screening<'a> {
        Screening {
            dispatcher,
            recent: Some(recent),
            account: caller.account(),
            route: caller.route(),
            scopes: caller.scopes(),
            sender: caller.sender(),
            is_deployed_code: caller.is_guest(),
            deadline,
        }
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

    async fn send(&self, endpoint: Endpoint, body: Bytes) -> Result<Bytes, Error> {
        let call = Call {
            account: self.account.clone(),
            endpoint: accounts::callable(endpoint),
            request_id: RequestId::None,
            deadline: self.deadline,
            trace: Default::default(),
            body,
            stale_ok: false,
        };
        let as_own = |error: Error| Error { id: String::new(), outcome: Outcome::NotRun, ..error };
        match self.dispatcher.call(call).await.map_err(as_own)? {
            Answer::Reply(reply) | Answer::Stale(reply) => Ok(reply),
            Answer::Items(_) => unreachable!("a query is not a stream"),
        }
    }
}

impl Ingress for Screening<'_> {
    fn query(&self, endpoint: Endpoint, body: Bytes, max_age: Duration) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(async move {
            let Some(recent) = self.recent.filter(|_| !max_age.is_zero()) else {
                return self.send(endpoint, body).await;
            };
            let account = self.account.clone();
            let question = Question { account, service: endpoint.service, endpoint: endpoint.name, body };
            if let Some(reply) = recent.get(&question, max_age) {
                return Ok(reply);
            }
            let asked = Instant::now();
            let reply = self.send(endpoint, question.body.clone()).await?;
            recent.insert(question, asked, &reply);
            Ok(reply)
        })
    }

    fn may_call(&self, endpoint: &Endpoint) -> Result<(), Error> {
        self.route.allow_indirect(&self.scopes, endpoint)
    }

    fn is_deployed_code(&self) -> bool {
        self.is_deployed_code
    }
}
