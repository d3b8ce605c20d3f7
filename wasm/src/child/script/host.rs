//! The imports of QuickJS, and the one host function on which the prelude is built: `host(operation, json, data)`.

use super::checkpoint::Orders;
use super::requests::{self, Requests};
use super::source_map::SourceMap;
use super::vm::{MODULE, Value, Vm};
use super::{modules, web};
use crate::child::upload;
use crate::child::wasi::Core;
use serde_json::{Value as Json, from_slice, json};
use service_support_guest::engine::{Delivery, Failure, Invocation, STEP_MISSED};
use service_support_guest::http::HttpResponse;
use std::sync::Arc;
use wasmtime::{AsContextMut, Caller, Instance, Linker, Memory, Result, bail, format_err};

/// The operations whose result depends only on their arguments or on the environment variables. If a script's top-level
/// code logs or uses any other operation, it gets no snapshot and runs again for each call.
const REPEATABLE: [&str; 9] = ["env", "log", "encode", "decode", "encoding", "url", "crypto", "zone", "locale"];
/// The further operations that a workflow's replay may use. After any other it gets no checkpoint, because a replay
/// from the top could reach a different state.
const REPLAYABLE: [&str; 4] = ["invocation", "body", "map_trace", "checkpoint"];
/// The maximum number of random bytes in one call, as in the Web Crypto standard.
const RANDOM_BYTES_MAX: usize = 65_536;

pub type State = Core<Session>;

/// The functions that the prelude exports.
#[derive(Clone, Copy)]
pub struct Entries {
    pub load: Value,
    pub start: Value,
    pub step: Value,
    pub rejected: Value,
    pub describe: Value,
}

/// The host's state for one instance of QuickJS.
#[derive(Default)]
pub struct Session {
    pub instance: Option<(Instance, Memory)>,
    /// The guest address of a four-byte scratch buffer for results and arguments.
    pub scratch: u32,
    /// This is `None` while the prelude is being evaluated.
    pub entries: Option<Entries>,
    pub invocation: Option<Invocation>,
    pub delivery: Option<Delivery>,
    pub source_map: Option<Arc<SourceMap>>,
    pub has_read_env: bool,
    pub has_logged: bool,
    /// This is `None` unless the call is a replay that may have checkpoints.
    pub checkpoints: Option<Orders>,
    pub response: Option<HttpResponse>,
    /// The body of the request or the last reply, until the prelude takes it.
    body: Vec<u8>,
    requests: Requests,
}

/// The error that ends the deploy-time check of a script whose top level makes a host call, because a deploy must have
/// no side effects.
#[derive(Debug)]
pub struct Unchecked;

impl std::fmt::Display for Unchecked {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the script made a host call during its deploy-time check")
    }
}

impl std::error::Error for Unchecked {}

/// The result of the host function.
pub enum Returned {
    Nothing,
    Text(String),
    Buffer(Vec<u8>),
}

impl Session {
    /// Returns a session for the same instance, without the state of the last call.
    pub fn cleared(&self) -> Session {
        Session { instance: self.instance, scratch: self.scratch, entries: self.entries, ..Session::default() }
    }
}

pub fn define(linker: &mut Linker<State>) -> Result<()> {
    linker.func_wrap("env", "host_get_timezone_offset", |_: i32, _: i32| 0)?;
    linker.func_wrap("env", "host_interrupt", || 0)?;
    linker.func_wrap("env", "host_call", host_call)?;
    linker.func_wrap("env", "host_promise_rejection", rejection)?;
    linker.func_wrap("env", "host_module_normalize", |mut caller: Caller<'_, State>, importer: u32, name: u32| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.c_string(name)?;
        let resolved = modules::resolve(&vm.c_string(importer)?, &name);
        vm.allocate(resolved.map_err(|why| Failure::Invalid(format!("cannot import {name:?}: {why}")))?.as_bytes())
    })?;
    linker.func_wrap("env", "host_module_load", |mut caller: Caller<'_, State>, name: u32, length: u32| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.c_string(name)?;
        let source = modules::source(&name).ok_or_else(|| format_err!("no {name}"))?;
        vm.memory().put(length, &(source.len() as u32).to_le_bytes())?;
        vm.allocate(source.as_bytes())
    })?;
    Ok(())
}

/// Tells the prelude that a rejected promise has no handler, or that a handler has since been attached.
fn rejection(mut caller: Caller<'_, State>, promise: Value, reason: Value, is_handled: u32) -> Result<()> {
    let mut vm = Vm::new(caller.as_context_mut())?;
    if let Some(entries) = vm.store.data().extra.entries {
        let arguments = vm.allocate(&[promise.to_le_bytes(), reason.to_le_bytes()].concat())?;
        let nothing: Value = vm.export("qjs_call", (entries.rejected, promise, 2 - is_handled, arguments))?;
        vm.export::<_, ()>("wasm_free", arguments)?;
        vm.export::<_, ()>("qjs_free_value", nothing)?;
    }
    vm.export::<_, ()>("qjs_free_value", promise)?;
    vm.export("qjs_free_value", reason)
}

fn host_call(mut caller: Caller<'_, State>, _: u32, _: u32, _: Value, count: u32, list: u32) -> Result<Value> {
    let mut vm = Vm::new(caller.as_context_mut())?;
    let mut arguments = [vec![], vec![], vec![]];
    for (argument, n) in arguments.iter_mut().zip(0..count) {
        let value = vm.memory().u32(list + 4 * n)?;
        *argument = vm.bytes(value)?;
    }
    let [operation, json, data] = arguments;
    let returned = match std::str::from_utf8(&operation)? {
        "import" => import(&mut vm, &String::from_utf8_lossy(&data))?,
        operation => operate(vm.store.data_mut(), operation, &json, data)?,
    };
    match returned {
        Returned::Nothing => vm.export("qjs_get_undefined", ()),
        Returned::Text(text) => vm.value_from("qjs_new_string", text.as_bytes()),
        Returned::Buffer(bytes) => vm.value_from("qjs_new_array_buffer", &bytes),
    }
}

/// Evaluates one of Node's modules at once, which registers it for `require`, or returns why there is no such module.
fn import(vm: &mut Vm, name: &str) -> Result<Returned> {
    match modules::node_module(name) {
        Ok(specifier) => {
            vm.eval(&format!("import {specifier:?};"), "commons:import", MODULE).map(|_| Returned::Nothing)
        }
        Err(why) => Ok(Returned::Text(why)),
    }
}

fn operate(state: &mut State, operation: &str, json: &[u8], data: Vec<u8>) -> Result<Returned> {
    let text = |data: Vec<u8>| String::from_utf8_lossy(&data).into_owned();
    state.is_repeatable &=
        REPEATABLE.contains(&operation) || state.extra.checkpoints.is_some() && REPLAYABLE.contains(&operation);
    let session = &mut state.extra;
    match operation {
        "env" => {
            session.has_read_env = true;
            return Ok(Returned::Text(json!(session.invocation.as_ref().map(|one| &one.env)).to_string()));
        }
        "invocation" => return Ok(Returned::Text(invocation(session, state.call.simulated.is_some())?.to_string())),
        "body" => return Ok(Returned::Buffer(std::mem::take(&mut session.body))),
        "read_rest" => {
            let request = session.invocation.as_ref().and_then(|invocation| invocation.request.as_ref());
            let (headers, mut body) = (request.map_or(&[][..], |request| &request.headers), data);
            upload::read_rest(&state.call, headers, &mut body)?;
            return Ok(Returned::Buffer(body));
        }
        "elapsed" => return Ok(Returned::Text((state.call.elapsed().as_secs_f64() * 1e3).to_string())),
        "random" => {
            let mut bytes = vec![0; from_slice::<usize>(json)?.min(RANDOM_BYTES_MAX)];
            state.call.fill_random(&mut bytes);
            return Ok(Returned::Buffer(bytes));
        }
        "request" => {
            if session.invocation.as_ref().is_none_or(|invocation| invocation.request.is_none()) {
                bail!(Unchecked);
            }
            session.requests.start(&state.call, json, data)?;
        }
        "wait" => {
            let Some((reply, body)) = session.requests.wait(&state.call, from_slice(json)?)? else {
                return Ok(Returned::Nothing);
            };
            session.body = body;
            return Ok(Returned::Text(reply.to_string()));
        }
        "log" => {
            session.has_logged = true;
            let mapped = session.source_map.as_ref().map(|map| map.apply(&String::from_utf8_lossy(&data)));
            state.call.log.entry(from_slice(json)?, &mapped.map_or(data, String::into_bytes))?;
        }
        "map_trace" => {
            let trace = text(data);
            return Ok(Returned::Text(session.source_map.as_ref().map(|map| map.apply(&trace)).unwrap_or(trace)));
        }
        "checkpoint" => {
            if let Some(orders) = session.checkpoints.as_mut().filter(|_| state.is_repeatable) {
                return Ok(Returned::Text(orders.take.insert(format!("{:032x}", rand::random::<u128>())).clone()));
            }
        }
        "retain_checkpoints" => {
            if let Some(orders) = &mut session.checkpoints {
                orders.retain = Some(from_slice(json)?);
            }
        }
        "respond" => {
            let (status, pairs) = from_slice(json)?;
            session.response = Some(requests::response(status, pairs, data));
        }
        "sign" => {
            return Ok(match (web::operate(operation, json, data.clone())?, state.call.link.tape()) {
                (Returned::Buffer(real), Some(mut tape)) => Returned::Buffer(tape.result(&[json, &data], real)),
                (returned, _) => returned,
            });
        }
        "missed" => bail!(Failure::Unavailable(STEP_MISSED.into())),
        "threw" => bail!(Failure::Threw(text(data))),
        "invalid" => bail!(Failure::Invalid(text(data))),
        _ => return web::operate(operation, json, data),
    }
    Ok(Returned::Nothing)
}

fn invocation(session: &mut Session, is_tested: bool) -> Result<Json> {
    let invocation = session.invocation.as_mut().ok_or_else(|| format_err!("no invocation"))?;
    let request = invocation.request.as_mut().map(|request| {
        session.body = std::mem::take(&mut request.body.0);
        json!({ "method": request.method, "url": request.url, "headers": requests::pairs(&request.headers) })
    });
    let visitor =
        session.delivery.map(|delivery| json!({ "hasMore": delivery.has_more, "isEarly": delivery.is_early }));
    Ok(json!({ "request": request, "entrypoint": invocation.entrypoint, "visitor": visitor, "isTested": is_tested }))
}
