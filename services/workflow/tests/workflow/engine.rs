//! Fakes of the JavaScript engine and of the gateway through which scripts call services.
//!
//! A script is a JSON list of stages, and a stage is a list of steps that run in parallel. The steps have the form in
//! which the JavaScript side of workflows (the prelude) reports them. A step makes its `calls` to the gateway, and
//! returns its `result` or its name. The workflow returns the results of all steps, and throws the first error of a
//! step that is not `caught`. A step with `restart` restarts the run, and one with `broken_rule` fails it with that
//! error. An input with `stages` replaces the script.

use futures::future::BoxFuture;
use guest::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report};
use guest::gateway::{Gateway, GuestCall};
use guest::testing::{FakeGateway, responded};
use sdk::{Error, Result};
use serde_json::{Value, json};
use service_workflow::internals::examples::REVIEW;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

type Hook = Box<dyn FnOnce() + Send>;

/// What the steps have done so far, and the faults to inject next.
#[derive(Default)]
pub struct State {
    /// The name of each step that has begun.
    pub begun: Vec<String>,
    /// The endpoint of each call that has taken effect.
    pub effects: Vec<String>,
    /// The errors of the next calls to each endpoint. A call whose outcome is unknown takes effect.
    pub errors: BTreeMap<String, Vec<Error>>,
    /// How the next invocations fail.
    pub failures: Vec<Failure>,
    /// Runs in the middle of the next step.
    pub meanwhile: Option<Hook>,
    /// The concurrency that the next deploy declares.
    pub concurrency: u32,
    replies: BTreeMap<String, Result<String>>,
}

#[derive(Clone, Default)]
pub struct World(Arc<Mutex<State>>);

impl World {
    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    async fn step(&self, step: &Value, host: &dyn Host) -> Value {
        self.lock().begun.push(step["name"].as_str().unwrap().into());
        let meanwhile = self.lock().meanwhile.take();
        meanwhile.into_iter().for_each(|hook| hook());
        for endpoint in step["calls"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            let (service, json, key) = ("wallet".into(), "{}".into(), String::new());
            match host.call(HostCall::Call { service, endpoint: endpoint.into(), json, key }).await {
                Err(error) if endpoint != "Optional" => {
                    let is_unknown = error.outcome == wire::Outcome::Unknown;
                    return json!({"error": {
                        "message": error.detail, "reason": error.reason, "code": error.code, "is_unknown": is_unknown,
                    }});
                }
                _ => {}
            }
        }
        json!({"result": step.get("result").unwrap_or(&step["name"])})
    }

    async fn answer(&self, code: &str, request: &Value, host: &dyn Host, asked: &mut Vec<Value>) -> Value {
        if request.is_null() {
            let names = if code == REVIEW {
                vec!["review"]
            } else if code == "two" {
                vec!["a", "b"]
            } else {
                vec!["flow"]
            };
            let concurrency = self.lock().concurrency;
            let shape = |name: &&str| {
                json!({
                    "name": name, "methods": [], "open": [], "state_version": 1,
                    "concurrency": concurrency,
                })
            };
            return names.iter().map(shape).collect();
        }
        let history = request["history"].as_array().unwrap().iter();
        let history: BTreeMap<_, _> = history.map(|done| (done["name"].as_str(), done)).collect();
        if code == REVIEW {
            let wait = json!({"open": [{"kind": "signal", "name": "approval", "signal": "approval"}]});
            return if history.is_empty() { wait } else { json!({"end": {"error": "rejected"}}) };
        }
        let (mut results, mut after, mut thrown) = (vec![], 0, Value::Null);
        let code = request["input"].get("stages").map_or(code.to_string(), Value::to_string);
        for stage in serde_json::from_str::<Vec<Vec<Value>>>(&code).unwrap() {
            let (mut open, mut seen) = (vec![], after);
            for mut step in stage {
                if let Some(input) = step.get("restart") {
                    let end = json!({"result": input, "is_restart": true, "after": after});
                    return json!({"open": open, "end": end, "is_missed": true});
                }
                if let Some(error) = step.get("broken_rule") {
                    return json!({"open": open, "end": {"error": error, "breaks_rule": true}, "is_missed": true});
                }
                asked.push(step["name"].clone());
                if step["name"] == request["step"]["name"] {
                    return self.step(&step, host).await;
                }
                let Some(done) = history.get(&step["name"].as_str()) else {
                    step["after"] = after.into();
                    open.push(step);
                    continue;
                };
                seen = seen.max(done["order"].as_u64().unwrap());
                results.push(done["result"].clone());
                if !done["error"].is_null() && step["caught"] != true {
                    thrown = json!({"error": done["error"]["message"], "step": step["name"], "after": seen});
                }
                if !thrown.is_null() && step["caught"] != "rethrown" {
                    return json!({"open": open, "end": thrown, "is_missed": true});
                }
            }
            if !open.is_empty() {
                return json!({"open": open, "is_missed": true});
            }
            after = seen;
        }
        let keep_seconds = &request["input"]["keep_seconds"];
        json!({"end": {"result": results, "after": after}, "keep_seconds": keep_seconds, "is_missed": true})
    }
}

impl Engine for World {
    fn run<'a>(&'a self, _: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            if let Some(failure) = self.lock().failures.pop() {
                return failure.into();
            }
            let Ok(code) = host.code().await else { return Failure::Unavailable("no code".into()).into() };
            let code = String::from_utf8(code).unwrap();
            let request: Value = serde_json::from_slice(&invocation.request.unwrap().body.0).unwrap_or_default();
            let mut asked = vec![];
            let mut reply = self.answer(&code, &request, host, &mut asked).await;
            if reply.is_object() {
                let rows = ["history", "unfinished"].into_iter().filter_map(|list| request[list].as_array()).flatten();
                let unasked: Vec<_> =
                    rows.filter(|row| !asked.contains(&row["name"])).map(|row| &row["position"]).collect();
                reply["differences"] = json!({ "unasked": unasked });
            }
            responded(&reply.to_string())
        })
    }
}

impl Gateway for World {
    /// Stores replies and refusals under their request ids, as a node does.
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let mut state = self.lock();
        let reply = state.replies.get(&call.request_id).cloned().unwrap_or_else(|| {
            let error = state.errors.get_mut(&call.endpoint).and_then(Vec::pop);
            let stored = error.clone().filter(Error::is_refusal).map_or(Ok("{}".into()), Err);
            state.effects.extend(stored.is_ok().then_some(call.endpoint));
            state.replies.insert(call.request_id, stored.clone());
            error.map_or(stored, Err)
        });
        Box::pin(async { reply })
    }

    fn admit(&self, call: GuestCall) -> BoxFuture<'static, Result<()>> {
        let error = self.lock().errors.get_mut(&call.endpoint).and_then(Vec::pop);
        Box::pin(async { error.map_or(Ok(()), Err) })
    }

    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<()> {
        FakeGateway::default().check_scopes(held, wanted)
    }
}
