//! An empty account in memory, on which a push tries its entries before it changes the real one.
//!
//! The services are those of this binary, so they refuse what a node would refuse. Scripts are compiled by the real
//! engine. Nothing leaves the process: scripts can make no calls, and an OpenID provider is made up.

use super::api::{Api, Backend};
use super::secrets::Secrets;
use crate::env::env;
use crate::linked::services;
use futures::FutureExt;
use futures::future::BoxFuture;
use node_server::ingress::{Catalogue, check_for_code};
use sdk::Sandbox;
use sdk::fetch::{Fetch, Fetched};
use serde_json::{Value, json};
use service_support_guest::engine::{self, Engine, Host, HostCall, HostReply, Invocation, Language, Program, Report};
use service_support_guest::gateway::{Gateway, GuestCall, SharedGateway};
use service_support_guest::http::HttpResponse;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use tokio::runtime::{Handle, Runtime};
use wire::{Error, Reason};

/// The services that other services call while a push configures them.
const NEIGHBOURS: [&str; 2] = ["db", "event"];
const OFFLINE: Reason = Reason::forbidden("offline");

static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new(services()));

/// Refuses unless the scopes `wanted` exist, and the scopes `held` allow them.
pub fn check_scopes(held: &[String], wanted: &[String]) -> Result<(), Error> {
    check_for_code(held, wanted, &CATALOGUE)
}

/// Returns an empty account. `scopes` are those of the token that pushes.
pub fn start(runtime: &Arc<Runtime>, scopes: &[String], secrets: &Secrets) -> Api {
    let gateway = SharedGateway(Arc::new(Pusher { scopes: scopes.into(), secrets: secrets.clone() }));
    let real = cache_folder().and_then(|folder| crate::linked::engine(&folder));
    let mut sandboxes: BTreeMap<_, _> = services().iter().map(|one| (one.name(), Sandbox::new(one.clone()))).collect();
    let neighbours: Vec<Sandbox> = NEIGHBOURS.iter().filter_map(|name| sandboxes.get(name).cloned()).collect();
    for (name, sandbox) in sandboxes.iter_mut().filter(|(name, _)| !NEIGHBOURS.contains(name)) {
        let checker = Checker { real: real.clone(), runtime: runtime.handle().clone(), is_app: *name == "app" };
        sandbox.provide(Arc::new(engine::SharedEngine(Arc::new(checker))));
        sandbox.provide(Arc::new(gateway.clone()));
        *sandbox = neighbours.iter().fold(sandbox.clone(), Sandbox::beside);
    }
    // The code of a workflow is stored as a class of `actor`.
    if let (Some(actor), Some(workflow)) = (sandboxes.get("actor").cloned(), sandboxes.get_mut("workflow")) {
        *workflow = workflow.clone().beside(&actor);
    }
    Api { runtime: runtime.clone(), backend: Backend::Rehearsal(sandboxes), lease: Arc::default() }
}

/// Returns the folder for the script engine's cache. The engine keeps native code there, so it must not be a folder
/// that other users can write to.
pub fn cache_folder() -> Option<PathBuf> {
    let cache = env("XDG_CACHE_HOME").or_else(|| Some(format!("{}/.cache", env("HOME")?)));
    cache.map(|cache| PathBuf::from(cache).join("commons")).or_else(|| env("COMMONS_WASM_CACHE").map(PathBuf::from))
}

/// Makes `user` find an OpenID provider at `issuer`.
pub fn invent_issuer(api: &Api, issuer: String) {
    let Backend::Rehearsal(sandboxes) = &api.backend else { return };
    let document =
        json!({ "issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer, "jwks_uri": issuer });
    let answer = move |_: &Fetch| Ok(Fetched { status: 200, body: document.to_string().into(), ..Fetched::default() });
    sandboxes["user"].answer_fetches(answer);
}

/// The rehearsal's gateway. It checks scopes against those of the token that pushes, and answers reads of secrets.
struct Pusher {
    scopes: Vec<String>,
    secrets: Secrets,
}

impl Gateway for Pusher {
    /// The only call that gets here reads the secret of an environment variable.
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        let request: Value = serde_json::from_str(&call.json).unwrap_or_default();
        let value = self.secrets.known(request["key"].as_str().unwrap_or_default());
        std::future::ready(Ok(json!({ "value": value }).to_string())).boxed()
    }

    fn check_scopes(&self, _: &[String], wanted: &[String]) -> Result<(), Error> {
        check_scopes(&self.scopes, wanted)
    }
}

/// Checks scripts with the real engine. WebAssembly is accepted unchecked, because it can take minutes to compile.
struct Checker {
    real: Option<engine::SharedEngine>,
    runtime: Handle,
    /// An app's health check may need the account's data, so only its code is checked.
    is_app: bool,
}

impl Engine for Checker {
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
struct Offline(Result<Vec<u8>, Error>);

impl Host for Offline {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, Error>> {
        std::future::ready(self.0.clone()).boxed()
    }

    fn call(&self, _: HostCall) -> BoxFuture<'_, HostReply> {
        std::future::ready(Err(OFFLINE.refuse("a script makes no calls while it is checked"))).boxed()
    }
}
