//! Lets deployed code call the cluster's endpoints. Its calls take the same path as calls made with a token, and are
//! checked against the code's scopes.

use super::{IngressResponse, IngressState, Items, Operation, ResolvedEndpoint, declared, scopes};
use crate::accounts::Caller;
use crate::deadline::{time_for, time_for_call};
use crate::request::IngressRequest;
use actors::call::{Answer, Call};
use actors::call_id::{CallId, Origin};
use actors::system::outcome::{OutcomeRequest, OutcomeResponse};
use futures::TryStreamExt;
use futures::future::BoxFuture;
use guest::gateway::{FOR_VISITOR, Gateway, GuestCall, Invoker, Pieces, SharedGateway};
use sdk::EndUser;
use sdk::fetch::{Fetch, FetchOptions, OUTBOUND_OFF, Streamed};
use sdk::screen::Sender;
use std::sync::{Arc, Weak};
use std::time::Instant;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, Key, Kind};

struct IngressGateway {
    /// The reference is weak to avoid a cycle: the ingress holds the node's resources, which include this gateway.
    ingress: Weak<IngressState>,
    outbound: Option<Arc<node_egress::Client>>,
}

pub(crate) fn of(ingress: &Arc<IngressState>, outbound: Option<Arc<node_egress::Client>>) -> SharedGateway {
    SharedGateway(Arc::new(IngressGateway { ingress: Arc::downgrade(ingress), outbound }))
}

impl IngressGateway {
    fn ingress(&self) -> Result<Arc<IngressState>, Error> {
        self.ingress.upgrade().ok_or_else(|| reasons::STOPPING.refuse("the node is stopping"))
    }

    fn send(&self, user: Option<Arc<EndUser>>, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        let ingress = self.ingress();
        Box::pin(async move {
            match enter(&*ingress?, user, call, false).await? {
                (resolved, IngressResponse::Reply(reply) | IngressResponse::Stale(reply)) => resolved.printed(&reply),
                (_, IngressResponse::Items(_)) => {
                    Err(reasons::PANICKED.refuse("expected a single reply, but got a stream"))
                }
            }
        })
    }

    fn open(&self, user: Option<Arc<EndUser>>, call: GuestCall) -> BoxFuture<'static, Result<Pieces, Error>> {
        let ingress = self.ingress();
        Box::pin(async move {
            let (ingress, of_package) = (ingress?, wire::installation::split(&call.account).map(|_| call.clone()));
            let (resolved, IngressResponse::Items(items)) = enter(&ingress, user, call, true).await? else {
                return Err(reasons::PANICKED.refuse("expected a stream, but got a single reply"));
            };
            Ok(match of_package {
                Some(call) => while_authorized(ingress, call, as_json(resolved, items)),
                None => as_json(resolved, items),
            })
        })
    }
}

impl Gateway for IngressGateway {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        self.send(None, call)
    }

    fn call_for(&self, user: Arc<EndUser>, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        self.send(Some(user), call)
    }

    fn stream(&self, call: GuestCall) -> BoxFuture<'static, Result<Pieces, Error>> {
        self.open(None, call)
    }

    fn stream_for(&self, user: Arc<EndUser>, call: GuestCall) -> BoxFuture<'static, Result<Pieces, Error>> {
        self.open(Some(user), call)
    }

    fn upload(
        &self,
        fetch: Fetch,
        options: FetchOptions,
        body: Pieces,
        length: Option<u64>,
    ) -> BoxFuture<'static, Result<Streamed, Error>> {
        match &self.outbound {
            Some(client) => client.upload(fetch, options, body, length),
            None => Box::pin(async { Err(OUTBOUND_OFF.refuse("this node makes no calls to other servers")) }),
        }
    }

    fn admit(&self, call: GuestCall) -> BoxFuture<'static, Result<(), Error>> {
        let ingress = self.ingress();
        Box::pin(async move { admit(&*ingress?, call).await })
    }

    fn check_room(&self, account: Arc<str>) -> BoxFuture<'static, Result<(), Error>> {
        let ingress = self.ingress();
        Box::pin(async move { ingress?.access.check_room(&account).await })
    }

    fn writes(&self, service: &str, endpoint: &str) -> bool {
        self.ingress().is_ok_and(|ingress| ingress.catalogue.writes(service, endpoint))
    }

    fn is_declared_read(&self, call: &GuestCall) -> BoxFuture<'static, bool> {
        let (ingress, host) = (self.ingress(), wire::installation::host(&call.account).to_string());
        let (name, endpoint) = (call.service.trim_start_matches("host.").to_string(), call.endpoint.clone());
        Box::pin(async move {
            let Ok(ingress) = ingress else { return false };
            let found = ingress.access.installation(&host, &name, |installed| installed.is_active).await;
            found.ok().flatten().is_some_and(|installed| installed.only_reads(&endpoint))
        })
    }

    fn endpoint(&self, service: &str, endpoint: &str) -> Option<wire::Endpoint> {
        self.ingress().ok()?.catalogue.endpoint(service, endpoint)
    }

    fn inspector(&self, service: &str) -> Option<&'static dyn sdk::records::Inspector> {
        self.ingress().ok()?.catalogue.inspector(service)
    }

    fn ran_on_another_entity(&self, call: GuestCall) -> BoxFuture<'static, Result<bool, Error>> {
        let ingress = self.ingress();
        Box::pin(async move { ran_on_another_entity(&*ingress?, call).await })
    }

    fn check_grant(&self, account: Arc<str>, grant: String) -> BoxFuture<'static, Result<String, Error>> {
        let ingress = self.ingress();
        Box::pin(async move { ingress?.access.check_grant(&account, &grant).await })
    }

    fn trace_state(&self, account: &str, trace: [u8; 16]) -> Option<String> {
        self.ingress().ok()?.calls.trace_states.get(wire::installation::host(account), trace)
    }

    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<(), Error> {
        scopes::check_for_code(held, wanted, &self.ingress()?.catalogue)
    }
}

async fn admit(ingress: &IngressState, call: GuestCall) -> Result<(), Error> {
    let caller = ingress.access.guest(&call).await?;
    let call = Call {
        account: caller.account().clone(),
        endpoint: ingress.catalogue.find(&call.service, &call.endpoint)?.endpoint.clone(),
        request_id: RequestId::None,
        deadline: Instant::now() + time_for(Some(call.time)),
        trace: Trace::default(),
        body: bytes::Bytes::new(),
        stale_ok: false,
    };
    caller.admit(&call, call.endpoint.kind).await.map(drop)
}

async fn ran_on_another_entity(ingress: &IngressState, call: GuestCall) -> Result<bool, Error> {
    let key = || -> Result<Key, Error> {
        let found = ingress.catalogue.find(&call.service, &call.endpoint)?;
        let body = ingress.catalogue.operation(found).read_text(&call.json)?;
        if found.endpoint.kind == Kind::Command { (found.endpoint.key_of)(&body) } else { Ok(Key::None) }
    };
    // A request that is not valid gets its error when it is sent.
    let Ok(Key::Entity(entity)) = key() else { return Ok(false) };
    let id = CallId::guest(Invoker::split(&call.request_id).1, Origin::Guest).key().into();
    let lookup = Call {
        account: call.account.as_str().into(),
        endpoint: wire::Endpoint::of::<OutcomeRequest>(),
        request_id: RequestId::None,
        deadline: Instant::now() + time_for(Some(call.time)),
        trace: Trace::default(),
        body: wire::endpoint::encode(&OutcomeRequest { id, ..OutcomeRequest::default() })?.into(),
        stale_ok: false,
    };
    let Answer::Reply(reply) = ingress.dispatch.call(lookup).await? else {
        return Err(reasons::PANICKED.refuse("expected a single reply that is not stale"));
    };
    let mut done = wire::endpoint::decode::<OutcomeResponse>(&reply)?.calls;
    done.retain(|done| done.error.0.is_null() && done.endpoint.eq_ignore_ascii_case(&call.endpoint));
    Ok(!done.is_empty() && done.iter().all(|done| done.entity != entity))
}

async fn authorize(
    ingress: &IngressState,
    user: Option<Arc<EndUser>>,
    call: &GuestCall,
) -> Result<(Caller, Arc<Operation>), Error> {
    let caller = match &user {
        Some(user) => Box::pin(ingress.access.guest_for(user, call)).await?,
        None => ingress.access.guest(call).await?,
    };
    let (caller, operation) = match ingress.catalogue.address(&call.service, &call.endpoint) {
        Some(address) => Box::pin(ingress.resolve(&caller, address)).await?,
        None => (caller, ingress.catalogue.operation(ingress.catalogue.find(&call.service, &call.endpoint)?).clone()),
    };
    let found = operation.resolved();
    let allowed = match user {
        Some(_) => ingress.authorize(&caller, &found.endpoint).and(caller.route().may_act_for_user(&found.endpoint)),
        None => caller.may(&found.endpoint),
    };
    allowed.inspect_err(|error| ingress.calls.refused(&caller, &found.endpoint, error))?;
    Ok((caller, operation))
}

/// Checks a package's call again before it gets each item, because it may have lost its grant or been removed.
fn while_authorized(ingress: Arc<IngressState>, call: GuestCall, items: Pieces) -> Pieces {
    let call = Arc::new(call);
    Box::pin(items.and_then(move |item| {
        let (ingress, call) = (ingress.clone(), call.clone());
        async move { authorize(&ingress, None, &call).await.map(|_| item) }
    }))
}

async fn enter(
    ingress: &IngressState,
    user: Option<Arc<EndUser>>,
    call: GuestCall,
    is_stream: bool,
) -> Result<(Arc<ResolvedEndpoint>, IngressResponse), Error> {
    let arrived = Instant::now();
    let (caller, operation) = authorize(ingress, user, &call).await?;
    let caller = caller.with_sender(Sender { release: call.release });
    let found = operation.resolved();
    if !is_stream && declared::is_stream(&found.endpoint) {
        return Err(declared::refuse_as_stream().at(&found.id));
    }
    if (found.endpoint.kind == Kind::Stream) != is_stream {
        let why = match is_stream {
            true => "this endpoint is not a stream: use commons.call",
            false => "this endpoint is a stream and cannot be called: in a script, use commons.stream",
        };
        return Err(reasons::BAD_BODY.refuse(why).at(&found.id));
    }
    let request_id = request_id(&call.request_id);
    let request_id = declared::request_id_for(operation.declared(), request_id).map_err(|error| error.at(&found.id))?;
    let deadline = arrived + time_for_call(&found.endpoint, &request_id, Some(call.time));
    let body = operation.read_text(&call.json)?;
    let request = IngressRequest { caller, request_id, deadline, trace: Trace::default(), body, stale_ok: false };
    Ok((found.clone(), ingress.enter(found, request).await.map_err(for_guest)?))
}

/// Returns an error as deployed code sees it. Only a refusal keeps its details.
pub(super) fn for_guest(error: Error) -> Error {
    if error.code < 500 { error } else { error.without_details() }
}

fn as_json(resolved: Arc<ResolvedEndpoint>, items: Items) -> Pieces {
    let next = |(resolved, mut items, taken): (Arc<ResolvedEndpoint>, Items, u64)| async move {
        items.taker().took(taken);
        let item = items.recv().await.transpose();
        let Some(item) = item.map_err(for_guest)? else { return Ok(None) };
        Ok(Some((resolved.printed(&item)?.into_bytes(), (resolved, items, 1))))
    };
    Box::pin(futures::stream::try_unfold((resolved, items, 0), next))
}

/// Converts the request id of a [`GuestCall`].
pub(super) fn request_id(text: &str) -> RequestId {
    match Invoker::split(text) {
        (_, "") => RequestId::None,
        (_, id) if text.starts_with(FOR_VISITOR) => CallId::guest(id, Origin::EndUser).into(),
        (invoker, id) => CallId::guest(id, origin(invoker)).into(),
    }
}

/// Returns the [`Origin`] for the request ids of calls that deployed code makes. The origin determines how long a reply
/// is stored, so it is chosen to keep the replies for as long as the code's invocation may be retried.
fn origin(invoker: Invoker) -> Origin {
    match invoker {
        Invoker::Session => Origin::Session,
        Invoker::Trigger => Origin::Job,
        Invoker::Caller => Origin::Guest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_to_deployed_code_are_kept_as_long_as_its_invocation_may_be_retried() {
        for invoker in [Invoker::Caller, Invoker::Session, Invoker::Trigger] {
            assert_eq!(origin(invoker).retention(), invoker.retention());
        }
    }
}
