//! Runs a class's script in the engine. The JavaScript side of this interface is `wasm/prelude/actor.js`.

use super::load::label;
use super::rows::problem;
use crate::api::*;
use futures::FutureExt;
use futures::future::BoxFuture;
use guest::code::digest;
use guest::engine::{Failure, Host, HostCall, HostReply, Lane, Report};
use guest::gateway::Context;
use guest::http::{HttpRequest, HttpResponse};
use guest::run::{Guest, ReadCode};
use guest::settings::Settings;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use serde::de::DeserializeOwned;
use std::sync::OnceLock;

/// The entrypoint that tells the engine's JavaScript prelude to run a script's actor classes.
pub const ENTRYPOINT: &str = "commons:actor";

/// The placeholder URL of every request to a script. The script never sees it.
pub const URL: &str = "http://localhost/";

/// The response of a turn.
#[derive(Default, Deserialize)]
pub struct Output {
    pub state: Json,
    pub state_version: u32,
    pub outcomes: Vec<Outcome>,
}

/// A turn's output or why it has none, and what the script logged.
pub struct Ran {
    pub output: Result<Output, Problem>,
    pub logs: Vec<(String, String)>,
}

impl Ran {
    /// Adds the turn's output or failure to its commit. Returns that, and the log lines with the turn's exceptions.
    pub fn fill(self, request: ApplyRequest) -> (ApplyRequest, Vec<(String, String)>) {
        let Ran { output, mut logs } = self;
        let request = match output {
            Ok(Output { state, state_version, outcomes }) => {
                request.state(state).state_version(state_version).outcomes(outcomes)
            }
            Err(failure) => request.failure(Some(failure)),
        };
        let errors = request.outcomes.iter().filter_map(|outcome| outcome.error.as_ref()).chain(&request.failure);
        logs.extend(errors.filter(|error| error.code >= 500).map(|error| ("error".into(), error.detail.clone())));
        (request, logs)
    }
}

/// Returns the classes that a script exports.
pub async fn describe(cx: &Cx, caller: &Context, settings: &Settings, source: &str) -> Result<Vec<(String, Shape)>> {
    #[derive(Deserialize)]
    struct Exported {
        name: String,
        methods: Vec<String>,
        open: Vec<String>,
        state_version: u32,
        #[serde(default)]
        concurrency: u32,
    }
    let read = || async { Ok(source.as_bytes().to_vec()) }.boxed();
    let guest = Guest { label: label(""), settings, digest: &digest(source.as_bytes()), code: &read };
    let response = match execute(cx, caller, &guest, String::new(), None).await?.result {
        Ok(response) => response,
        Err(Failure::Threw(why) | Failure::Limit(why) | Failure::Time(why)) => return Err(BAD_CODE.because(why)),
        Err(failure) => return Err(failure.into()),
    };
    let classes: Vec<Exported> = parse(&response).map_err(|why| BAD_CODE.because(why))?;
    let shape = |Exported { name, methods, open, state_version, concurrency }| {
        (name, Shape { methods, open, state_version, concurrency, ..Shape::default() })
    };
    Ok(classes.into_iter().map(shape).collect())
}

/// Runs a turn. It returns an error only if the turn could not be run at all. A failure that the messages cause is
/// reported in [`Ran`].
pub async fn run(cx: &Cx, loaded: &Loaded, turn: &Turn) -> Result<Ran> {
    let body = wire::exact::print(serde_json::to_string(turn).expect("a turn is plain data"));
    let Report { result, logs } = run_confined(cx, loaded, body, Some(turn)).await?;
    let output = match result {
        Ok(response) => parse(&response).map_err(|why| problem(LIMIT_EXCEEDED, why)),
        Err(failure @ (Failure::Busy(_) | Failure::Compiling | Failure::Unavailable(_))) => return Err(failure.into()),
        Err(Failure::Threw(why)) => Err(problem(CRASHED, why)),
        Err(failure) => Err(problem(CRASHED, failure.to_string())),
    };
    Ok(Ran { output, logs })
}

/// Passes `body` to a class's script, which can read the rows of the actor of `turn` and do nothing else.
pub async fn run_confined(cx: &Cx, loaded: &Loaded, body: String, turn: Option<&Turn>) -> Result<Report> {
    let read = || read_code(cx, loaded).boxed();
    let (label, settings, digest) = (label(&loaded.class.name), &loaded.settings, &loaded.code.digest);
    // A turn gets its full time limit regardless of the caller's deadline, because a timeout counts as a crash.
    execute(cx, &Context::default(), &Guest { label, settings, digest, code: &read }, body, turn).await
}

pub async fn read_code(cx: &Cx, loaded: &Loaded) -> Result<Vec<u8>> {
    let piece = ReadCodeRequest::default().entity(class_id(&loaded.class.name)).digest(loaded.code.digest.clone());
    loaded.code.read(cx, |at| piece.clone().at(at)).await
}

async fn execute(cx: &Cx, caller: &Context, guest: &Guest<'_>, body: String, turn: Option<&Turn>) -> Result<Report> {
    let refusal = match guest.settings.entrypoint.as_str() {
        ENTRYPOINT => "an actor cannot use fetch or commons.call: use this.call, which is made after the commit",
        _ => "a workflow can use fetch and commons.call only inside a step",
    };
    let host = TurnHost { cx, code: guest.code, turn, refusal, interrupted: OnceLock::new() };
    let mut report = guest.run_confined(cx, caller, HttpRequest::post_json(URL.into(), body), &host).await?;
    // The script has had no effect, so it can safely run again.
    report.result = report.result.map_err(Failure::busy_if_memory_in_use);
    host.interrupted.into_inner().map_or(Ok(report), Err)
}

pub fn parse<T: DeserializeOwned>(response: &HttpResponse) -> Result<T, String> {
    let value = wire::exact::parse(&String::from_utf8_lossy(&response.body.0));
    value.and_then(serde_json::from_value).map_err(|why| format!("the script's output cannot be stored: {why}"))
}

/// Lets a script read its actor's rows and nothing else, so that running a turn has no effect.
struct TurnHost<'a, 'code> {
    cx: &'a Cx,
    code: &'a ReadCode<'code>,
    turn: Option<&'a Turn>,
    /// The error message that the script gets for any call other than a read of its rows.
    refusal: &'static str,
    /// The error of a read that may succeed later. The turn is discarded, even if the script has caught the error.
    interrupted: OnceLock<Error>,
}

impl Host for TurnHost<'_, '_> {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>>> {
        (self.code)()
    }

    fn now(&self) -> Option<sdk::Time> {
        Some(self.cx.node_context().now())
    }

    fn lane(&self) -> Lane {
        if self.cx.is_background() { Lane::Background } else { Lane::Caller }
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        match (call, self.turn) {
            (HostCall::Call { service, endpoint, json, .. }, Some(turn))
                if service == "actor" && endpoint == "Rows" =>
            {
                self.read_rows(turn, json).boxed()
            }
            _ => async move { Err(NOT_ALLOWED.refuse(self.refusal)) }.boxed(),
        }
    }
}

impl TurnHost<'_, '_> {
    async fn read_rows(&self, turn: &Turn, json: String) -> HostReply {
        let bad = |why: serde_json::Error| wire::error::reasons::BAD_BODY.refuse(why.to_string());
        let request: RowsRequest = serde_json::from_str(&json).map_err(bad)?;
        let reply = self.cx.call(request.class(turn.class.clone()).key(turn.key.clone())).await;
        if let Some(error) = reply.as_ref().err().filter(|error| ![400, 413].contains(&error.code)) {
            self.interrupted.get_or_init(|| error.clone());
        }
        // A new actor has no revision that would reveal the rows of one that was created and deleted meanwhile (P41).
        let reply = reply.map(|rows| if turn.revision.is_empty() { RowsResponse::default() } else { rows });
        Ok(HttpResponse::json(200, wire::exact::print(serde_json::json!(reply?).to_string())))
    }
}
