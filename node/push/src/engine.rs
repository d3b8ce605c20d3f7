//! Runs the function `convert` of a migration in this process's script engine, so that a dry run needs to deploy nothing.

use crate::document::documents;
use crate::error::{Error, Result};
use crate::model::migration::{self, Converted, Converter};
use crate::tools::Tools;
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use guest::engine::{self, Host, HostCall, HostReply, Invocation, Limits, Program, SharedEngine};
use guest::http::HttpRequest;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::runtime::Runtime;
use wire::{Reason, exact};

/// The limits for one page of records.
const LIMITS: Limits = Limits {
    wall: Duration::from_secs(60),
    cpu: Duration::from_secs(10),
    memory_bytes: 256 << 20,
    body_bytes: 1 << 20,
    log_bytes: 64 << 10,
};

/// This includes the time to compile the engine on first use.
const WAIT: Duration = Duration::from_secs(600);
/// The key of the object that stands for an integer which a JavaScript number cannot hold, as in [`exact`].
const INTEGER: &str = "$commons:integer";
const SAFE_INTEGER_MAX: u128 = (1 << 53) - 1;

/// The engine of all migrations of a push. It starts when the first one needs it.
pub struct LocalEngine {
    tools: &'static Tools,
    started: OnceLock<Option<SharedEngine>>,
    runtime: Arc<Runtime>,
}

documents! {
    /// What a conversion exports besides its function. A script has neither.
    pub struct Exports {
        table: String,
        fills: Vec<String>,
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Results {
    results: Vec<Converted>,
    failure: String,
}

impl LocalEngine {
    pub fn new(tools: &'static Tools, runtime: Arc<Runtime>) -> LocalEngine {
        LocalEngine { tools, started: OnceLock::new(), runtime }
    }

    pub fn exports(&self, converter: &Converter) -> Result<Exports> {
        self.run(self.start()?, converter, "{}".into()).map_err(|why| Error::Usage(why.to_string()))
    }

    /// Returns the changes for each record.
    pub fn convert(&self, converter: &Converter, records: &mut [Value]) -> Result<Vec<Converted>> {
        if records.is_empty() {
            return Ok(vec![]);
        }
        records.iter_mut().for_each(wrap_integers);
        let list = serde_json::to_string(records).map_err(|why| Error::Run(why.to_string()))?;
        let reply: Results = match self.run(self.start()?, converter, format!("{{\"records\":{list}}}")) {
            Err(engine::Failure::Limit(_) | engine::Failure::Time(_)) if records.len() > 1 => {
                let (first, second) = records.split_at_mut(records.len() / 2);
                return Ok([self.convert(converter, first)?, self.convert(converter, second)?].concat());
            }
            reply => reply.map_err(|why| Error::Run(format!("from record {} on: {why}", records[0]["id"])))?,
        };
        if reply.results.len() == records.len() { Ok(reply.results) } else { Err(Error::Run(reply.failure)) }
    }

    fn start(&self) -> Result<&SharedEngine> {
        let missing = || Error::Usage("the engine that runs it needs a cache: set HOME or XDG_CACHE_HOME".into());
        self.started.get_or_init(|| self.tools.chain.engine()).as_ref().ok_or_else(missing)
    }

    fn run<T: DeserializeOwned>(
        &self,
        engine: &SharedEngine,
        converter: &Converter,
        body: String,
    ) -> Result<T, engine::Failure> {
        let digest = guest::code::digest(converter.source.as_bytes());
        let program = Program { account: "local".into(), language: converter.language, digest };
        let invocation = Invocation {
            request: Some(HttpRequest::post_json("http://localhost/".into(), body)),
            entrypoint: migration::ENTRYPOINT.into(),
            env: Default::default(),
            limits: LIMITS,
            shared_memory_bytes: 4 * LIMITS.memory_bytes as u64,
            time: WAIT,
        };
        let response = self.runtime.block_on(async { engine.0.run(&program, invocation, converter).await }).result?;
        let unstorable = |why| engine::Failure::Threw(format!("its results cannot be stored: {why}"));
        let mut reply = serde_json::from_slice(&response.body.0).map_err(unstorable)?;
        unwrap_integers(&mut reply);
        serde_json::from_value(reply).map_err(unstorable)
    }
}

impl Host for Converter {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, wire::Error>> {
        ready(Ok(self.source.clone().into_bytes())).boxed()
    }

    fn call(&self, _: HostCall) -> BoxFuture<'_, HostReply> {
        let why = "`convert` sees one record and makes no calls: export `migrate` instead";
        ready(Err(Reason::forbidden("offline").refuse(why))).boxed()
    }
}

fn wrap_integers(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(wrap_integers),
        Value::Object(fields) => fields.values_mut().for_each(wrap_integers),
        Value::Number(number) if number.as_i128().is_some_and(|it| it.unsigned_abs() > SAFE_INTEGER_MAX) => {
            *value = Value::from_iter([(INTEGER, number.to_string())]);
        }
        _ => {}
    }
}

fn unwrap_integers(value: &mut Value) {
    if let Some(number) = value[INTEGER].as_str().and_then(|digits| exact::parse(digits).ok()) {
        *value = number;
        return;
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(unwrap_integers),
        Value::Object(fields) => fields.values_mut().for_each(unwrap_integers),
        _ => {}
    }
}
