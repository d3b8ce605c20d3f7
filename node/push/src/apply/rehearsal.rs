//! An empty account in memory, on which a push tries its entries before it changes the real one.
//!
//! The services are those of this binary, so they refuse what a node would refuse. Scripts are compiled by the real
//! engine. Nothing leaves the process: scripts can make no calls, and an OpenID provider is made up.

use super::{deploy, entries};
use crate::api::calls::{Call, Connection, Target, Writer};
use crate::api::code::DescribedCode;
use crate::api::endpoint::ByKey;
use crate::document::to_json;
use crate::error::Result;
use crate::fetch;
use crate::model::kind::Kind;
use crate::model::secrets::Secrets;
use crate::model::spec::{Code, Spec};
use crate::model::step::Entry;
use crate::plan::planner::{Checker, Tried};
use crate::tools::Tools;
use futures::FutureExt;
use futures::future::BoxFuture;
use guest::engine::{self, Engine, Host, HostCall, HostReply, Invocation, Language, Program, Report};
use guest::gateway::{Gateway, GuestCall, SharedGateway};
use guest::http::HttpResponse;
use sdk::Sandbox;
use sdk::fetch::{Fetch, Fetched};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::runtime::{Handle, Runtime};
use wire::Reason;

/// The services that other services call while a push configures them.
const NEIGHBOURS: [&str; 2] = ["db", "event"];
const OFFLINE: Reason = Reason::forbidden("offline");
/// How many seconds the clock of a rehearsal is advanced after each check of a deployment's
/// status. The total is long enough for the retries of the deployment's job.
const DEPLOYMENT_WAITS: [u64; 6] = [0, 30, 30, 30, 30, 0];

pub struct Rehearsal {
    pub api: Writer,
    sandboxes: Arc<Sandboxes>,
    pusher: Arc<Pusher>,
}

impl Rehearsal {
    /// `scopes` are those of the token that pushes.
    pub fn start(tools: &'static Tools, runtime: &Arc<Runtime>, scopes: &[String]) -> Rehearsal {
        let pusher = Arc::new(Pusher { tools, scopes: scopes.into(), secrets: Mutex::default() });
        let (gateway, real) = (SharedGateway(pusher.clone()), tools.chain.engine());
        let mut sandboxes: BTreeMap<_, _> =
            tools.chain.services().iter().map(|one| (one.name(), Sandbox::new(one.clone()))).collect();
        let neighbours: Vec<Sandbox> = NEIGHBOURS.iter().filter_map(|name| sandboxes.get(name).cloned()).collect();
        for (name, sandbox) in sandboxes.iter_mut().filter(|(name, _)| !NEIGHBOURS.contains(name)) {
            let checker =
                ScriptChecker { real: real.clone(), runtime: runtime.handle().clone(), is_app: *name == "app" };
            sandbox.provide(Arc::new(engine::SharedEngine(Arc::new(checker))));
            sandbox.provide(Arc::new(gateway.clone()));
            *sandbox = neighbours.iter().fold(sandbox.clone(), Sandbox::beside);
        }
        // The code of a workflow is stored as a class of `actor`.
        if let (Some(actor), Some(workflow)) = (sandboxes.get("actor").cloned(), sandboxes.get_mut("workflow")) {
            *workflow = workflow.clone().beside(&actor);
        }
        let sandboxes = Arc::new(Sandboxes(sandboxes));
        Rehearsal { api: Writer::new(tools, runtime, Target::Rehearsal, sandboxes.clone()), sandboxes, pusher }
    }

    /// Makes `user` find an OpenID provider at `issuer`.
    fn invent_issuer(&self, issuer: &str) {
        let keys = ["issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"];
        let document = to_json(&BTreeMap::from(keys.map(|key| (key, issuer))));
        let answer = move |_: &Fetch| Ok(Fetched { status: 200, body: document.clone().into(), ..Fetched::default() });
        self.sandboxes.0[Kind::Provider.service()].answer_fetches(answer);
    }
}

impl Checker for Rehearsal {
    fn try_entry(&self, entry: &Entry, secrets: &Secrets) -> Result<Tried> {
        self.pusher.secrets.lock().unwrap_or_else(PoisonError::into_inner).clone_from(secrets);
        if let Spec::Provider(provider) = &entry.spec {
            self.invent_issuer(&provider.issuer);
        }
        let mut copy = Entry { live: None, warnings: vec![], ..entry.clone() };
        entries::set(&self.api, &mut copy)?;
        let canonical = fetch::entries::one(&self.api, entry.kind, &entry.name)?.map(|live| live.spec);
        Ok(Tried { canonical, warnings: copy.warnings })
    }

    fn try_script(&self, name: &str, code: &Code) -> Result<()> {
        deploy::run(&self.api, Kind::Function, name, code, None).map(drop)
    }

    fn check_scopes(&self, wanted: &[String]) -> Result<(), String> {
        self.api.tools.check_scopes(&self.pusher.scopes, wanted).map_err(|error| error.detail)
    }

    fn another(&self, scopes: &[String]) -> Box<dyn Checker> {
        Box::new(Rehearsal::start(self.api.tools, &self.api.runtime, scopes))
    }
}

/// One sandbox for each service, by name.
struct Sandboxes(BTreeMap<&'static str, Sandbox>);

impl Connection for Sandboxes {
    fn call<'a>(&'a self, call: Call<'a>) -> BoxFuture<'a, Result<Value, client::Error>> {
        let missing = || wire::error::reasons::NO_SUCH_ENDPOINT.refuse(format!("no service {}", call.service));
        let sandbox = self.0.get(call.service).ok_or_else(missing);
        let reply = sandbox.and_then(|sandbox| rehearse(sandbox, call.endpoint, call.request));
        std::future::ready(reply.map_err(client::Error::Answered)).boxed()
    }
}

/// Calls a sandbox. It runs its jobs only when it is advanced, so a reply that shows a deployment in progress would
/// otherwise never change.
fn rehearse(sandbox: &Sandbox, endpoint: &str, request: Value) -> Result<Value, wire::Error> {
    for wait in DEPLOYMENT_WAITS {
        let reply = sandbox.call_json(endpoint, request.clone())?;
        let is_deploying = || DescribedCode::deserialize(&reply).is_ok_and(|it| it.deployment().is_in_progress());
        if !["Status", "Describe"].contains(&endpoint) || !is_deploying() {
            return Ok(reply);
        }
        sandbox.advance(std::time::Duration::from_secs(wait));
    }
    Err(wire::Reason::bad_request("unchecked").refuse("the deployment could not be checked, because it did not end"))
}

/// The rehearsal's gateway. It checks scopes against those of the token that pushes, and answers reads of secrets.
struct Pusher {
    scopes: Vec<String>,
    secrets: Mutex<Secrets>,
    tools: &'static Tools,
}

#[derive(Serialize)]
struct SecretValue {
    value: Option<String>,
}

impl Gateway for Pusher {
    /// The only call that gets here reads the secret of an environment variable.
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, wire::Error>> {
        let key = serde_json::from_str::<ByKey>(&call.json).map(|request| request.key).unwrap_or_default();
        let value = self.secrets.lock().unwrap_or_else(PoisonError::into_inner).0.get(&key).cloned();
        std::future::ready(Ok(to_json(&SecretValue { value }))).boxed()
    }

    fn check_scopes(&self, _: &[String], wanted: &[String]) -> Result<(), wire::Error> {
        self.tools.check_scopes(&self.scopes, wanted)
    }
}

/// Checks scripts with the real engine. WebAssembly is accepted unchecked, because it can take minutes to compile.
struct ScriptChecker {
    real: Option<engine::SharedEngine>,
    runtime: Handle,
    /// An app's health check may need the account's data, so only its code is checked.
    is_app: bool,
}

impl Engine for ScriptChecker {
    fn run<'a>(
        &'a self,
        program: &'a Program,
        mut invocation: Invocation,
        host: &'a dyn Host,
    ) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            let accepted = Report { result: Ok(HttpResponse::default()), logs: vec![] };
            let Some(real) = self.real.as_ref().filter(|_| program.language != Language::Wasm) else { return accepted };
            invocation.request.take_if(|_| self.is_app);
            let host = Offline(host.code().await);
            // A sandbox polls in a busy loop and has no runtime, so this blocks until the engine has finished.
            let run = || self.runtime.block_on(real.0.run(program, invocation, &host));
            match std::thread::scope(|scope| scope.spawn(run).join()) {
                // The engine cannot run on this machine. The node still checks the code when it is deployed.
                Ok(Report { result: Err(engine::Failure::Unavailable(_)), .. }) => accepted,
                Ok(report) => report,
                Err(panic) => std::panic::resume_unwind(panic),
            }
        })
    }
}

/// A host that has the code, and refuses every call.
struct Offline(Result<Vec<u8>, wire::Error>);

impl Host for Offline {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, wire::Error>> {
        std::future::ready(self.0.clone()).boxed()
    }

    fn call(&self, _: HostCall) -> BoxFuture<'_, HostReply> {
        std::future::ready(Err(OFFLINE.refuse("a script makes no calls while it is checked"))).boxed()
    }
}
