//! The imports of QuickJS, and the one host function on which the prelude is built: `host(operation, json, data)`.

use super::exports::{Span, Value};
use super::session::{Next, Returned, State};
use super::vm::{MODULE, UNDEFINED, Vm};
use super::{modules, requests, web};
use crate::child::upload;
use guest::engine::{Failure, STEP_MISSED};
use serde_json::{from_slice, to_string};
use wasmtime::{AsContextMut, Caller, Linker, Result, bail, format_err};

/// The operations whose result depends only on their arguments, earlier operations or the environment variables. If a
/// script's top-level code logs or uses any other operation, it gets no snapshot and runs again for each call.
const REPEATABLE: [&str; 10] =
    ["env", "log", "encode", "decode", "encoding", "url", "crypto", "zone", "locale", "is_unrepeatable"];
/// The further operations that a workflow's replay may use. After any other it gets no checkpoint, because a replay
/// from the top could reach a different state.
const REPLAYABLE: [&str; 2] = ["map_trace", "checkpoint"];
/// The maximum number of random bytes in one call, as in the Web Crypto standard.
const RANDOM_BYTES_MAX: usize = 65_536;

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

pub fn define(linker: &mut Linker<State>) -> Result<()> {
    linker.func_wrap("env", "host_call", host_call)?;
    linker.func_wrap("env", "host_resolve", |mut caller: Caller<'_, State>, importer: Span, name: Span| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.read_text(name)?;
        let resolved = modules::resolve(&vm.read_text(importer)?, &name);
        vm.write(resolved.map_err(|why| Failure::Invalid(format!("cannot import {name:?}: {why}")))?.as_bytes())
    })?;
    linker.func_wrap("env", "host_source", |mut caller: Caller<'_, State>, name: Span| {
        let mut vm = Vm::new(caller.as_context_mut())?;
        let name = vm.read_text(name)?;
        vm.write(modules::source(&name).ok_or_else(|| format_err!("no {name}"))?.as_bytes())
    })?;
    Ok(())
}

fn host_call(mut caller: Caller<'_, State>, operation: Span, json: Span, data: Span) -> Result<Value> {
    let mut vm = Vm::new(caller.as_context_mut())?;
    let (operation, json, data) = (vm.read(operation)?, vm.read(json)?, vm.read(data)?);
    let returned = match std::str::from_utf8(&operation)? {
        "import" => import(&mut vm, &String::from_utf8_lossy(&data))?,
        "receive" => receive(&mut vm)?,
        operation => operate(vm.store.data_mut(), operation, &json, data)?,
    };
    match returned {
        Returned::Nothing => Ok(UNDEFINED),
        Returned::Text(text) => vm.new_text(&text),
        Returned::Buffer(bytes) => vm.new_buffer(&bytes),
    }
}

/// Waits for a reply in the middle of a script's code, and therefore keeps the thread.
fn receive(vm: &mut Vm) -> Result<Returned> {
    let state = vm.store.data_mut();
    state.is_repeatable = false;
    let reply = futures::executor::block_on(state.extra.requests.wait(&state.call, None))?;
    if let Some(((head, body), entries)) = reply.zip(state.extra.entries) {
        vm.pass(entries.deliver, &head, &body)?;
    }
    Ok(Returned::Nothing)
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
    state.is_repeatable &= REPEATABLE.contains(&operation) || state.extra.is_replay && REPLAYABLE.contains(&operation);
    let session = &mut state.extra;
    match operation {
        "env" => {
            session.has_read_env = true;
            return Ok(Returned::Text(to_string(&session.invocation.as_ref().map(|one| &one.env))?));
        }
        "headers" => {
            let request = session.invocation.as_ref().and_then(|invocation| invocation.request.as_ref());
            return Ok(Returned::Text(to_string(&request.map(|request| requests::pairs(&request.headers)))?));
        }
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
            state.call.charge_held()?;
        }
        "wait" => session.next = Next::Wait(from_slice(json)?),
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
        "is_unrepeatable" => {
            if !state.is_repeatable {
                return Ok(Returned::Text("true".into()));
            }
        }
        "retain_checkpoints" => {
            if let Some(orders) = &mut session.checkpoints {
                orders.retain = Some(from_slice(json)?);
            }
        }
        "respond" => {
            let mut lines = std::str::from_utf8(json)?.split('\n');
            let status = lines.next().and_then(|status| status.parse().ok());
            let status = status.ok_or_else(|| format_err!("the status of the response is not valid"))?;
            let pairs = std::iter::from_fn(|| Some((lines.next()?.to_string(), lines.next()?.to_string()))).collect();
            session.next = Next::Respond(requests::response(status, pairs, data));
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
