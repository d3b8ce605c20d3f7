//! The callers outside the cluster. They retry as the clients of Commons do, under one request id.

use super::chance::Fault;
use super::executor::Role;
use super::shards::PUBLIC_URL;
use super::timeline::{self, quote};
use super::world::World;
use actors::call::{Answer, Call};
use actors::router::rules::is_invocation;
use futures::StreamExt;
use futures::channel::oneshot;
use futures::future::{AbortRegistration, Abortable, BoxFuture, Either, select};
use guest::gateway::{Context, Gateway, Pieces, SERVICES};
use guest::http::{Header, HttpRequest, HttpResponse, Serve, user_header};
use guest::replies::is_unguessable;
use guest::visit::{self, Part, VISIT};
use node_server::accounts::LOCAL;
use node_server::ingress::{check_request_id, simulated};
use rand::Rng;
use sdk::end_user::{AuthenticateRequest, EndUser, parse_access_token};
use sdk::screen::Sender;
use sdk::{Endpoint, Error, Reason, Result};
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::{Source, reasons};
use wire::rpc::RequestId;
use wire::{Bytes, Outcome};

/// How long one attempt may take, and for how long a call is retried.
const ATTEMPT_TIME: Duration = Duration::from_secs(30);
const RETRY_TIME: Duration = Duration::from_secs(60);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// How often an idle stream checks its user's session.
const SESSION_TRUSTED: Duration = Duration::from_secs(2);
/// The id of the publishable token, and of the session of a user who has not signed in with a password.
const TOKEN: &str = "test";
const NO_ANSWER: Reason = Reason::unavailable("no_answer");

/// Who makes a call. Without a user, a token or `anonymous`, it is the account's owner.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Identity {
    user: Option<String>,
    token: Option<String>,
    anonymous: bool,
    name: Option<String>,
}

/// A call of an endpoint.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub struct Request {
    pub service: String,
    pub endpoint: String,
    pub body: Value,
    #[serde(rename = "as")]
    pub identity: Option<Identity>,
    /// The request id, if the caller has chosen one.
    pub id: Option<String>,
}

/// A request to the public URL of a function or an app, or to a link of a service.
#[derive(Deserialize)]
pub struct Visit {
    pub service: String,
    name: String,
    pub method: String,
    pub path: String,
    pub headers: Vec<(String, String)>,
    pub body: Bytes,
    /// The id of the user whose access token the request carries.
    user: Option<String>,
}

#[derive(Clone)]
pub struct Client {
    pub world: World,
    /// The scopes of the end users' publishable token.
    pub publishable: Arc<[String]>,
}

impl Client {
    /// Returns a client that makes no calls as end users.
    pub fn owner(world: &World) -> Client {
        Client { world: world.clone(), publishable: Arc::default() }
    }

    /// Runs a caller as a task of its own, until it has its answer or `leaves`.
    pub(super) fn spawn<T: Send + 'static>(
        &self,
        leaves: AbortRegistration,
        caller: impl Future<Output = Result<T>> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        let (world, label) = (self.world.clone(), format!("#{}", self.world.next_task()));
        let ended = self.world.executor.spawn(Role::Work, &label, async move {
            Abortable::new(caller, leaves).await.inspect_err(|_| world.note("the caller leaves")).ok()
        });
        Box::pin(async { ended.await.ok().flatten().unwrap_or_else(|| Err(no_answer())) })
    }

    /// Makes a call, and returns the JSON of its reply.
    pub fn call(&self, request: Request, leaves: AbortRegistration) -> BoxFuture<'static, Result<String>> {
        if changes_code(&request.service, &request.endpoint) {
            self.world.chance().forbid_redeploys();
        }
        let client = self.clone();
        self.spawn(leaves, async move {
            let world = client.world.clone();
            let id = request.id.clone().unwrap_or_else(|| sdk::hex(&world.chance().random.random::<[u8; 16]>()));
            check_request_id(&id)?;
            let identity = request.identity.clone().unwrap_or_default();
            let unnamed = if identity.anonymous || identity.token.is_some() { "a visitor" } else { "the owner" };
            let who = identity.name.or(identity.user).unwrap_or(unnamed.into());
            world.note(&format!("{who} calls {}.{} {}", request.service, request.endpoint, quote(&request.json())));
            let writes = world.writes(&request.service, &request.endpoint);
            let attempt = || -> BoxFuture<'static, Result<String>> {
                let (client, request, id) = (client.clone(), request.clone(), RequestId::Caller(id.clone()));
                Box::pin(async move { client.attempt(client.admit(request, id).await?).await })
            };
            let goes_on = world.endpoint(&request.service, &request.endpoint).is_some_and(|one| is_invocation(&one));
            let reply = retry(&world, Attempts { writes, goes_on }, attempt).await;
            world.note(&format!("{who} gets {}", timeline::result(&reply)));
            world.hop().await;
            reply
        })
    }

    pub async fn open(&self, request: Request) -> Result<Pieces> {
        self.world.note(&format!("the test opens {}.{} {}", request.service, request.endpoint, quote(&request.json())));
        let request = self.admit(request, RequestId::None).await?;
        if wire::installation::is_name(built_in(&request.service)) {
            return self.stream_in_session(request).await;
        }
        simulated::stream(&self.world.program.catalogue, &self.world, request).await
    }

    /// Opens a stream that ends with its user's session.
    pub async fn stream_in_session(&self, request: simulated::Request) -> Result<Pieces> {
        let user = request.user.clone().filter(EndUser::is_signed_in);
        let items = simulated::stream(&self.world.program.catalogue, &self.world, request).await?;
        let Some(user) = user else { return Ok(items) };
        let next = |(client, user, mut items): (Client, EndUser, Pieces)| async move {
            loop {
                let item = client.world.executor.timeout(SESSION_TRUSTED, items.next()).await;
                client.confirm(&user).await.map_err(|error| error.with_outcome(Outcome::Unknown))?;
                if let Some(item) = item {
                    return Ok(item.transpose()?.map(|item| (item, (client, user, items))));
                }
            }
        };
        Ok(futures::stream::try_unfold((self.clone(), user, items), next).boxed())
    }

    /// Returns the current details of a user or a visitor. Fails if their session has ended.
    pub async fn confirm(&self, user: &EndUser) -> Result<EndUser> {
        let current = match user.session.as_str() {
            "" => Ok(user.clone()),
            TOKEN => self.user(&user.id).await,
            _ => self.authenticate(AuthenticateRequest::default().known(Some(user.clone()))).await,
        };
        Ok(current.map_err(|error| if error.code < 500 { unauthorized() } else { error })?.ip(user.ip.clone()))
    }

    async fn authenticate(&self, request: AuthenticateRequest) -> Result<EndUser> {
        match self.inside(LOCAL, Endpoint::of::<AuthenticateRequest>(), encode(&request)?).await? {
            Answer::Reply(reply) | Answer::Stale(reply) => decode(&reply),
            Answer::Items(_) => Err(reasons::PANICKED.refuse("expected a single reply, but got a stream")),
        }
    }

    /// Calls an endpoint such as `user.Read` as the owner, without retries or a line in the timeline.
    pub async fn ask(&self, endpoint: &str, body: Value) -> Result<Value> {
        let (service, endpoint) = endpoint.rsplit_once('.').unwrap_or_default();
        let request = Request { service: service.into(), endpoint: endpoint.into(), body, ..Request::default() };
        let request = self.entering(request, None, RequestId::None);
        node_server::ingress::json::parse(&self.attempt(request).await?)
    }

    async fn attempt(&self, request: simulated::Request) -> Result<String> {
        simulated::call(&self.world.program.catalogue, &self.world, request).await
    }

    /// Authenticates a request.
    async fn admit(&self, request: Request, id: RequestId) -> Result<simulated::Request> {
        let user = match request.identity.clone().unwrap_or_default() {
            Identity { user: Some(id), .. } => Some(self.user(&id).await?),
            Identity { token: Some(token), .. } => {
                let (_, credential) = parse_access_token(&token).ok_or_else(unauthorized)?;
                Some(self.authenticate(AuthenticateRequest::default().credential(credential.into())).await?)
            }
            Identity { anonymous, .. } => anonymous.then(|| EndUser::default().token(TOKEN.into())),
        };
        Ok(self.entering(request, user, id))
    }

    fn entering(&self, request: Request, user: Option<EndUser>, request_id: RequestId) -> simulated::Request {
        simulated::Request {
            account: LOCAL.into(),
            scopes: if user.is_some() { self.publishable.to_vec() } else { vec!["admin".into()] },
            user,
            depth: 0,
            sender: Sender::default(),
            json: request.json(),
            service: request.service,
            endpoint: request.endpoint,
            request_id,
            now: self.world.instant(),
            time: ATTEMPT_TIME,
        }
    }

    /// Returns the identity that a session of this user carries. Fails if the user was deleted or suspended.
    async fn user(&self, id: &str) -> Result<EndUser> {
        let account = match self.ask("user.Read", json!({ "id": id })).await {
            Ok(mut found) if found["account"]["suspended"] != true => found["account"].take(),
            Err(error) if error.code >= 500 => return Err(error),
            _ => return Err(unauthorized()),
        };
        let (email, verified) = (node_command::output::text(&account, "email"), account["verified"] == true);
        let user = EndUser::default().id(id.into()).proved_email(if verified { email.clone() } else { String::new() });
        Ok(user.email(email).verified(verified).session(TOKEN.into()).token(TOKEN.into()))
    }

    /// Calls an internal endpoint, as the node itself does.
    async fn inside(&self, account: &str, endpoint: Endpoint, body: Vec<u8>) -> Result<Answer> {
        self.inside_with_id(account, endpoint, body, RequestId::None).await
    }

    pub async fn inside_with_id(
        &self,
        account: &str,
        endpoint: Endpoint,
        body: Vec<u8>,
        request_id: RequestId,
    ) -> Result<Answer> {
        let (account, deadline) = (account.into(), self.world.instant() + ATTEMPT_TIME);
        let (trace, body) = (Default::default(), body.into());
        self.world.dispatch(Call { account, endpoint, request_id, deadline, trace, body, stale_ok: false }).await
    }

    /// Reads the whole response to a visit. Unless the test is strict, it also waits for the code to end.
    async fn response(&self, account: &str, endpoint: Endpoint, serve: Serve) -> Result<HttpResponse> {
        let Answer::Items(mut parts) =
            self.inside(account, endpoint, encode(&visit::Visit::default().serve(serve))?).await?
        else {
            return Err(reasons::PANICKED.refuse("expected a stream, but got a single reply"));
        };
        let (mut response, mut is_complete) = (HttpResponse::default(), false);
        while !(is_complete && self.world.is_strict())
            && let Some(part) = parts.recv().await
        {
            let part: Part = decode(&part?)?;
            parts.took(1);
            (response, is_complete) = (part.response.unwrap_or(response), part.is_last);
            response.body.0.extend(part.piece.0);
        }
        if is_complete { Ok(response) } else { Err(no_answer()) }
    }

    /// Sends a request to a public URL. It is repeated until it has an answer, as the sender of a webhook does.
    pub fn visit(&self, visit: Visit, leaves: AbortRegistration) -> BoxFuture<'static, Result<HttpResponse>> {
        let client = self.clone();
        self.spawn(leaves, async move {
            let (world, body) = (client.world.clone(), quote(&String::from_utf8_lossy(&visit.body.0)));
            world.note(&format!(
                "a visitor sends {} {} to {} {} {body}",
                visit.method, visit.path, visit.service, visit.name
            ));
            let (account, endpoint, serve) = client.serve_request(visit).await?;
            let attempt = || -> BoxFuture<'static, Result<HttpResponse>> {
                let (client, account, endpoint, serve) =
                    (client.clone(), account.clone(), endpoint.clone(), serve.clone());
                Box::pin(async move { client.response(&account, endpoint, serve).await })
            };
            let response = retry(&world, Attempts { writes: true, goes_on: false }, attempt)
                .await
                .unwrap_or_else(|error| HttpResponse::json(error.code, json!(error).to_string()));
            world.note(&format!(
                "the visitor gets {} {}",
                response.status,
                quote(&String::from_utf8_lossy(&response.body.0))
            ));
            Ok::<_, Error>(response)
        })
    }

    /// Returns the account of the code that is visited, and the call that serves the visit.
    async fn serve_request(&self, visit: Visit) -> Result<(String, Endpoint, Serve)> {
        let Visit { service, name, method, path, headers, body, user } = visit;
        let known = SERVICES.iter().find(|(known, _)| *known == service);
        let endpoint = known.and_then(|(service, _)| self.world.program.services.get(service)?.run(VISIT));
        let (endpoint, _) =
            endpoint.ok_or_else(|| reasons::NO_SUCH_SERVICE.refuse("only functions and apps have URLs"))?;
        let (describe, field) =
            if service == "app" { ("app.Get", "service") } else { ("function.Describe", "function") };
        let (account, id, name) = match self.world.public_function(&name).filter(|_| service == "function") {
            Some(owned) => (owned.account, name, owned.name),
            None => {
                let described = self.ask(describe, json!({ "name": name })).await?;
                (LOCAL.into(), node_command::output::text(&described[field], "id"), name)
            }
        };
        // Only the node sets the headers that start with `commons-`.
        let headers = headers.into_iter().map(|(name, value)| Header::new(name.to_lowercase(), value));
        let mut headers: Vec<_> = headers.filter(|header| !header.name.starts_with("commons-")).collect();
        if let Some(id) = user {
            let needs_user = headers.iter().any(|one| one.name == "idempotency-key" && !is_unguessable(&one.value));
            match self.user(&id).await {
                Err(error) if error.code == 401 && !needs_user => {}
                found => headers.push(user_header(&found?)),
            }
        }
        let url = format!("{PUBLIC_URL}/{}", path.trim_start_matches('/'));
        let request = HttpRequest::default().method(method.to_uppercase()).url(url).headers(headers).body(body);
        let has_key = request.headers.iter().any(|header| header.name == "idempotency-key");
        let request_id = if has_key { sdk::hex(&Sha256::digest(encode(&request)?)) } else { String::new() };
        let context = Context { request_id, time_ms: ATTEMPT_TIME.as_millis() as u64, ..Context::default() };
        Ok((account, endpoint.clone(), Serve::default().id(id).name(name).request(request).context(context)))
    }
}

impl Request {
    fn json(&self) -> String {
        if self.body.is_null() { "{}".into() } else { node_server::ingress::json::print(&self.body) }
    }
}

#[derive(Clone, Copy)]
pub struct Attempts {
    /// Whether the call writes. Only then is it repeated by faults, because repeating a read cannot reveal a bug.
    pub writes: bool,
    /// Whether the node finishes an attempt whose caller has left.
    pub goes_on: bool,
}

/// Makes attempts until one has a final answer.
pub async fn retry<T: Send + 'static>(
    world: &World,
    Attempts { writes, goes_on }: Attempts,
    attempt: impl Fn() -> BoxFuture<'static, Result<T>>,
) -> Result<T> {
    let (mut until, mut pause, mut known) = (world.executor.now().plus(RETRY_TIME), FIRST_PAUSE, Outcome::NotRun);
    if writes {
        world.meet_timer().await;
    }
    world.jitter().await;
    loop {
        let earlier_faults = world.chance().faults;
        let (node, running) = (world.clone(), attempt());
        let (connection, closed) = oneshot::channel();
        let mut answer = world.executor.spawn(Role::OnNode, &world.executor.label(), async move {
            node.travel(|| "the call".into()).await;
            match select(running, closed).await {
                Either::Left((answer, _)) => answer,
                Either::Right((Err(_), _)) if !goes_on => Err(no_answer()),
                Either::Right((_, running)) => running.await,
            }
        });
        if writes && world.strikes(Fault::EarlyRetry) {
            world.jitter().await;
            world.note_fault("the connection breaks, and the client retries while the first attempt still runs");
            // The node does not notice.
            let _ = connection.send(());
            known = Outcome::Unknown;
            continue;
        }
        if writes && world.strikes(Fault::CallerLeaves) {
            let patience = world.chance().patience();
            world.executor.timeout(patience, &mut answer).await;
            let absence = world.chance().outage();
            world.note_fault(&format!("the caller leaves, and repeats the call after {:.1} s", absence.as_secs_f64()));
            drop(connection);
            world.executor.sleep(absence).await;
            known = Outcome::Unknown;
            continue;
        }
        let error = match answer.await {
            Err(_) => no_answer(),
            Ok(_) if writes && world.strikes(Fault::LostReply) => {
                world.note_fault("the call has ended, but its reply is lost");
                no_answer()
            }
            Ok(Ok(reply)) => return Ok(reply),
            Ok(Err(error)) => error,
        };
        // If this attempt did not run, an earlier one still may have, so keep the outcome that is known so far.
        if known != Outcome::Ran && error.outcome != Outcome::NotRun {
            known = error.outcome;
        }
        // A fault alone never makes the client give up, even at the end of a response that took minutes.
        if world.chance().faults > earlier_faults {
            until = world.executor.now().plus(RETRY_TIME);
        }
        let wait = pause.max(Duration::from_millis(error.retry_after_ms.into()));
        let may_pass = error.source == Source::Cluster && [429, 503, 504].contains(&error.code);
        if !may_pass || world.executor.now().plus(wait) >= until {
            return Err(error.with_outcome(known));
        }
        world.executor.sleep(wait).await;
        world.note(&format!("the client retries after {}", error.reason));
        pause = LONGEST_PAUSE.min(pause * 2);
    }
}

fn no_answer() -> Error {
    NO_ANSWER.refuse("the connection to the node broke").with_outcome(Outcome::Unknown)
}

fn unauthorized() -> Error {
    reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1")
}

/// Returns whether an endpoint replaces or deletes code. A test that calls one decides itself which version runs.
fn changes_code(service: &str, endpoint: &str) -> bool {
    match built_in(service) {
        "actor" | "workflow" => ["Deploy", "Rollback", "DeleteClass", "DeleteWorkflow"].contains(&endpoint),
        "function" | "app" => ["Deploy", "Run", "Update", "Rollback", "Delete"].contains(&endpoint),
        _ => false,
    }
}

/// Returns the name of a service without that of its installation.
pub fn built_in(service: &str) -> &str {
    service.rsplit('.').next().unwrap_or(service)
}
