//! Runs the function `convert` of a migration in this process's script engine, so that a dry run needs to deploy nothing.

use crate::failure::Failure;
use crate::project::api::items;
use crate::project::kinds::databases::normal;
use crate::project::{Result, rehearsal};
use futures::future::{BoxFuture, FutureExt, ready};
use serde_json::{Value, json};
use service_support_guest::engine::{
    self, Host, HostCall, HostReply, Invocation, Language, Limits, Program, SharedEngine,
};
use service_support_guest::http::HttpRequest;
use std::cell::OnceCell;
use std::time::Duration;
use tokio::runtime::Handle;
use wire::{Error, Reason, exact};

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
pub type LazyEngine = OnceCell<Option<SharedEngine>>;

pub struct Converter {
    /// The normalised name, such as `shop/items`.
    pub table: String,
    /// The only fields that the function sets. If there are none, it changes values in place.
    pub fills: Vec<String>,
    code: String,
    program: Program,
    engine: SharedEngine,
    runtime: Handle,
}

impl Converter {
    /// Returns `None` if the migration is a script, and [`Failure::Run`] if its code cannot run here.
    pub fn load(source: &str, language: Language, engine: &LazyEngine, runtime: &Handle) -> Result<Option<Converter>> {
        let engine = engine.get_or_init(|| crate::linked::engine(&rehearsal::cache_folder()?)).clone();
        let missing = || Failure::Run("the engine that runs it needs a cache: set HOME or XDG_CACHE_HOME".into());
        let code = super::with_handler(source, include_str!("convert.js.txt"));
        let digest = service_support_guest::code::digest(code.as_bytes());
        let (program, engine) = (Program { account: "local".into(), language, digest }, engine.ok_or_else(missing)?);
        let converter =
            Converter { table: String::new(), fills: vec![], code, program, engine, runtime: runtime.clone() };
        let declared = converter.run("{}".into()).map_err(|why| Failure::Run(why.to_string()))?;
        let Some(table) = declared.get("table") else { return Ok(None) };
        let Some(table) = table.as_str().filter(|table| table.contains('/')).map(normal) else {
            let why = "`convert` needs a table of a database, as in `export const table = \"shop/items\"`";
            return Err(Failure::Usage(why.into()));
        };
        match serde_json::from_value::<Vec<String>>(declared["fills"].clone()) {
            Ok(fills) if fills.iter().all(|name| !name.is_empty() && name != "id" && !name.contains('.')) => {
                Ok(Some(Converter { table, fills, ..converter }))
            }
            _ => Err(Failure::Usage("`fills` must be a list of top-level fields other than id".into())),
        }
    }

    pub fn holds(&self) -> bool {
        self.fills.is_empty()
    }

    /// Returns the changes for each record, in the form that `db.Convert` takes.
    pub fn convert(&self, records: &mut [Value]) -> Result<Vec<Value>> {
        if records.is_empty() {
            return Ok(vec![]);
        }
        records.iter_mut().for_each(wrap_integers);
        let list = serde_json::to_string(records).map_err(|why| Failure::Run(why.to_string()))?;
        let mut reply = match self.run(format!("{{\"records\":{list}}}")) {
            Err(engine::Failure::Limit(_) | engine::Failure::Time(_)) if records.len() > 1 => {
                let (first, second) = records.split_at_mut(records.len() / 2);
                return Ok([self.convert(first)?, self.convert(second)?].concat());
            }
            reply => reply.map_err(|why| Failure::Run(format!("from record {} on: {why}", records[0]["id"])))?,
        };
        if items(&reply["results"]).count() != records.len() {
            return Err(Failure::Run(crate::function::text(&reply, "failure")));
        }
        unwrap_integers(&mut reply);
        Ok(take_list(&mut reply["results"]))
    }

    fn run(&self, body: String) -> Result<Value, engine::Failure> {
        let invocation = Invocation {
            request: Some(HttpRequest::post_json("http://localhost/".into(), body)),
            entrypoint: super::ENTRYPOINT.into(),
            env: Default::default(),
            limits: LIMITS,
            shared_memory_bytes: 4 * LIMITS.memory_bytes as u64,
            time: WAIT,
        };
        let response =
            self.runtime.block_on(async { self.engine.0.run(&self.program, invocation, self).await }).result?;
        let invalid = |why| engine::Failure::Threw(format!("its results cannot be stored: {why}"));
        serde_json::from_slice(&response.body.0).map_err(invalid)
    }
}

impl Host for Converter {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>, Error>> {
        ready(Ok(self.code.clone().into_bytes())).boxed()
    }

    fn call(&self, _: HostCall) -> BoxFuture<'_, HostReply> {
        let why = "`convert` sees one record and makes no calls: export `migrate` instead";
        ready(Err(Reason::forbidden("offline").refuse(why))).boxed()
    }
}

/// Takes the items out of an array. Any other value has none.
pub fn take_list(value: &mut Value) -> Vec<Value> {
    value.as_array_mut().map(std::mem::take).unwrap_or_default()
}

fn wrap_integers(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(wrap_integers),
        Value::Object(fields) => fields.values_mut().for_each(wrap_integers),
        Value::Number(number) if number.as_i128().is_some_and(|it| it.unsigned_abs() > SAFE_INTEGER_MAX) => {
            *value = json!({ INTEGER: number.to_string() });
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
