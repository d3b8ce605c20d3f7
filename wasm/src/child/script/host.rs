//! The imports of QuickJS, and the one host function on which the prelude is built: `host(operation, json, data)`.

use super::vm::{Value, Vm};
use super::{prelude, web};
use crate::child::call::{CANCEL_CHECKED_EVERY, check_size};
use crate::child::wasi::Core;
use serde_json::{Value as Json, from_slice, json};
use service_support_guest::engine::{CONCURRENT_CALLS_MAX, Failure, HostCall, HostReply, Invocation};
use service_support_guest::http::{Header, HttpRequest, HttpResponse};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use wasmtime::{AsContextMut, Caller, Instance, Linker, Memory, Result, bail, ensure, format_err};

pub type State = Core<Session>;

/// The functions that the prelude exports.
#[derive(Clone, Copy)]
pub struct Entries {
    pub start: Value,
    pub step: Value,
    pub rejected: Value,
    pub describe: Value,
}

/// The host's state for one instance of QuickJS.
pub struct Session {
    pub instance: Option<(Instance, Memory)>,
    /// The guest address of a four-byte scratch buffer for results and arguments.
    pub scratch: u32,
    /// This is `None` while the prelude is being evaluated.
    pub entries: Option<Entries>,
    pub invocation: Option<Invocation>,
    pub response: Option<HttpResponse>,
    /// The body of the request or the last reply, until the prelude takes it.
    body: Vec<u8>,
    replies: (mpsc::Sender<NumberedReply>, mpsc::Receiver<NumberedReply>),
    /// The number of host calls whose replies the prelude has not yet taken.
    in_flight: usize,
}

/// The number of a host call, and its reply.
type NumberedReply = (u32, HostReply);

/// The error that ends the deploy-time check of a script whose top level makes a host call, because a deploy must have
/// no side effects.
#[derive(Debug)]
pub struct Unchecked;

impl std::fmt::Display for Unchecked {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a host call during a check")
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
    pub fn new() -> Session {
        let (replies, body) = (mpsc::channel(), vec![]);
        Session {
            instance: None,
            scratch: 0,
            entries: None,
            invocation: None,
            response: None,
            body,
            replies,
            in_flight: 0,
        }
    }
}

pub fn define(linker: &mut Linker<State>) -> Result<()> {
    linker.func_wrap("env", "host_get_timezone_offset", |_: i32, _: i32| 0)?;
    linker.func_wrap("env", "host_interrupt", || 0)?;
    linker.func_wrap("env", "host_call", host_call)?;
    linker.func_wrap("env", "host_promise_rejection", rejection)?;
    linker.func_wrap("env", "host_module_normalize", |mut caller: Caller<'_, State>, _: u32, name: u32| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.c_string(name)?;
        if vm.store.data().extra.entries.is_some() {
            bail!(Failure::Invalid(format!(
                "cannot import {name:?}: a function is one file without Node's modules, so bundle its dependencies"
            )));
        }
        vm.allocate(format!("commons:{name}").as_bytes())
    })?;
    linker.func_wrap("env", "host_module_load", |mut caller: Caller<'_, State>, name: u32, length: u32| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.c_string(name)?;
        let source = name.strip_prefix("commons:").and_then(prelude::source).ok_or_else(|| format_err!("no {name}"))?;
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
    match operate(vm.store.data_mut(), std::str::from_utf8(&operation)?, &json, data)? {
        Returned::Nothing => vm.export("qjs_get_undefined", ()),
        Returned::Text(text) => vm.value_from("qjs_new_string", text.as_bytes()),
        Returned::Buffer(bytes) => vm.value_from("qjs_new_array_buffer", &bytes),
    }
}

fn operate(state: &mut State, operation: &str, json: &[u8], data: Vec<u8>) -> Result<Returned> {
    let text = |data: Vec<u8>| String::from_utf8_lossy(&data).into_owned();
    match operation {
        "invocation" => return Ok(Returned::Text(invocation(&mut state.extra)?.to_string())),
        "body" => return Ok(Returned::Buffer(std::mem::take(&mut state.extra.body))),
        "elapsed" => return Ok(Returned::Text((state.call.started.elapsed().as_secs_f64() * 1e3).to_string())),
        "wait" => return wait(state, from_slice(json)?),
        "log" => state.call.log.entry(from_slice(json)?, &data)?,
        "fetch" => {
            let (ticket, method, url, pairs): (u32, String, String, _) = from_slice(json)?;
            let request =
                HttpRequest::default().method(method).url(url).headers(headers(pairs)).body(wire::Bytes(data));
            check_size("a request", state.call.limits, &request.url, &request.headers, &request.body.0)?;
            begin(state, ticket, HostCall::Fetch(request))?;
        }
        "call" => {
            let (ticket, service, endpoint, key): (u32, String, String, String) = from_slice(json)?;
            check_size("a request", state.call.limits, &format!("{service}{endpoint}{key}"), &[], &data)?;
            begin(state, ticket, HostCall::Call { service, endpoint, json: text(data), key })?;
        }
        "respond" => {
            let (status, pairs) = from_slice(json)?;
            let response = HttpResponse::default().status(status).headers(headers(pairs));
            state.extra.response = Some(response.body(wire::Bytes(data)));
        }
        "threw" => bail!(Failure::Threw(text(data))),
        "invalid" => bail!(Failure::Invalid(text(data))),
        _ => return web::operate(operation, json, data),
    }
    Ok(Returned::Nothing)
}

fn invocation(session: &mut Session) -> Result<Json> {
    let invocation = session.invocation.as_mut().ok_or_else(|| format_err!("no invocation"))?;
    let request = invocation.request.as_mut().map(|request| {
        session.body = std::mem::take(&mut request.body.0);
        json!({ "method": request.method, "url": request.url, "headers": pairs(&request.headers) })
    });
    Ok(json!({ "request": request, "entrypoint": invocation.entrypoint, "env": invocation.env }))
}

fn begin(state: &mut State, ticket: u32, call: HostCall) -> Result<()> {
    let session = &mut state.extra;
    if session.invocation.as_ref().is_none_or(|invocation| invocation.request.is_none()) {
        bail!(Unchecked);
    }
    ensure!(session.in_flight < CONCURRENT_CALLS_MAX, "too many calls are in flight");
    session.in_flight += 1;
    let replies = session.replies.0.clone();
    state.call.link.call(call, move |reply| drop(replies.send((ticket, reply))));
    Ok(())
}

/// Waits for a reply, for at most `ms` if that is given.
fn wait(state: &mut State, ms: Option<f64>) -> Result<Returned> {
    let time = ms.map_or(Duration::MAX, |ms| Duration::try_from_secs_f64(ms / 1e3).unwrap_or_default());
    let start = Instant::now();
    loop {
        let slice = time.saturating_sub(start.elapsed()).min(state.call.time_left()?).min(CANCEL_CHECKED_EVERY);
        if let Ok((ticket, reply)) = state.extra.replies.1.recv_timeout(slice) {
            state.extra.in_flight -= 1;
            let reply = match reply {
                Ok(response) => {
                    state.extra.body = response.body.0;
                    json!({ "ticket": ticket, "status": response.status, "headers": pairs(&response.headers) })
                }
                Err(error) => json!({ "ticket": ticket, "error": error }),
            };
            return Ok(Returned::Text(reply.to_string()));
        }
        if start.elapsed() >= time {
            return Ok(Returned::Nothing);
        }
    }
}

fn headers(pairs: Vec<(String, String)>) -> Vec<Header> {
    pairs.into_iter().map(|(name, value)| Header::new(name, value)).collect()
}

fn pairs(headers: &[Header]) -> Vec<[&str; 2]> {
    headers.iter().map(|header| [&*header.name, &*header.value]).collect()
}
