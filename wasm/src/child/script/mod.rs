//! Runs JavaScript and TypeScript in QuickJS, which is itself a WebAssembly module.
//!
//! The worker starts QuickJS once, evaluates the *prelude* (`wasm/prelude`, the APIs that scripts expect) and takes a
//! snapshot of the memory. Every call gets an instance with a copy of that snapshot, and evaluates the script's
//! bytecode in it. A script that is called often, or whose top level takes long, gets a snapshot of its own: see
//! [`snapshot`](mod@snapshot). A script waits with an empty stack, so it needs no thread meanwhile.

mod checkpoint;
mod exports;
mod host;
mod idle;
mod modules;
mod order;
mod prelude;
mod requests;
mod session;
mod snapshot;
mod source_map;
mod vm;
mod web;

use super::call::{self, Call};
use super::task::cpu_time;
use super::wasi::{self, Core};
use crate::SUCRASE;
use checkpoint::{Checkpoint, Checkpoints, Orders, RunRequest};
use exports::Exports;
use guest::engine::{Delivery, Failure, Invocation};
use guest::http::HttpResponse;
use idle::IdleInstances;
use session::{Entries, Next, Session, State};
use snapshot::{Snapshot, TopLevels};
use source_map::SourceMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vm::{GLOBAL, MODULE, UNDEFINED, Vm};
use wasmtime::{AsContextMut, InstancePre, Memory, Module, Result, Store};

/// How much of its 1 MiB stack QuickJS lets a script use.
const STACK_BYTES: u32 = 768 << 10;
/// How much a call may allocate before QuickJS first collects reference cycles. A collection causes the whole
/// copy-on-write snapshot to be copied.
const GC_AFTER_BYTES: u32 = 4 << 20;
/// The memory that a call gets for the prelude's objects, on top of its limit and the prelude's snapshot.
const ROOM_BYTES: usize = 256 << 10;
/// A script gets a snapshot once the runs of its top level have together used this much CPU time, which is about what
/// taking one costs.
const SNAPSHOT_FROM: Duration = Duration::from_millis(10);
/// The start of the function in which a CommonJS script is wrapped.
const WRAPPER: &str = "(function (exports, module, require) {";

/// QuickJS with its prelude, ready to be instantiated.
pub struct QuickJs {
    linked: InstancePre<State>,
    /// The state of an instance after it has evaluated the prelude.
    prelude: Arc<Snapshot>,
    entries: Entries,
    top_levels: TopLevels,
    idle: IdleInstances,
    checkpoints: Checkpoints,
}

/// A compiled script.
pub struct Script {
    quickjs: Arc<QuickJs>,
    /// The script's key in the caches of snapshots and idle instances.
    id: u64,
    bytecode: Vec<u8>,
    source_map: Option<Arc<SourceMap>>,
    /// The source of the module that runs before the script, unless it is empty.
    preparation: String,
    /// How long the top level has run since its last snapshot.
    top_level_nanos: AtomicU64,
}

/// Returns what the prelude's `start` learns of an invocation: one character with flags, and three lines. It asks for the
/// headers and the environment when they are needed.
fn head_of(
    Invocation { request, entrypoint, env, .. }: &Invocation,
    visitor: Option<Delivery>,
    is_tested: bool,
) -> String {
    let (has_more, is_early) = visitor.map_or((false, false), |visitor| (visitor.has_more, visitor.is_early));
    let flags = [request.is_some(), visitor.is_some(), has_more, is_early, !env.is_empty(), is_tested];
    let flags = char::from(flags.iter().rfold(0_u8, |higher, &flag| (higher << 1) | u8::from(flag)));
    let (method, url) = request.as_ref().map_or(("", ""), |request| (request.method.as_str(), request.url.as_str()));
    // As in the URL standard, a line break is no part of a URL.
    format!("{flags}{method}\n{}\n{entrypoint}", url.replace('\n', ""))
}

impl QuickJs {
    pub fn boot(module: &Module, call: Call) -> Result<(QuickJs, Call)> {
        let mut linker = wasi::linker(module)?;
        host::define(&mut linker)?;
        let linked = linker.instantiate_pre(module)?;
        let (mut store, _) = instantiate(&linked, call)?;
        let vm = &mut Vm::new(store.as_context_mut())?;
        let entries = evaluate_prelude(vm)?;
        let prelude = Arc::new(Snapshot::of(vm.prepare_snapshot(GC_AFTER_BYTES)?)?);
        let (top_levels, idle, checkpoints) = Default::default();
        Ok((QuickJs { linked, prelude, entries, top_levels, idle, checkpoints }, store.into_data().call))
    }

    /// Returns a new instance in the state of a snapshot.
    fn restore(&self, snapshot: &Snapshot, call: Call) -> Result<Store<State>> {
        let (mut store, memory) = instantiate(&self.linked, call)?;
        snapshot.restore(&mut store, memory)?;
        store.data_mut().extra.entries = Some(self.entries);
        Ok(store)
    }

    /// Frees idle instances from time to time. It never returns.
    pub async fn drop_unused_instances(self: Arc<QuickJs>) {
        let mut checks = tokio::time::interval(idle::IDLE_TIME);
        checks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            checks.tick().await;
            self.idle.drop_unused();
        }
    }
}

fn instantiate(linked: &InstancePre<State>, call: Call) -> Result<(Store<State>, Memory)> {
    let mut store = call::store(linked.module().engine(), Core::new(call, Session::default()));
    let exports = Exports::of(linked.instantiate(&mut store)?, &mut store)?;
    let memory = store.data_mut().extra.exports.insert(Arc::new(exports)).memory;
    Ok((store, memory))
}

fn evaluate_prelude(vm: &mut Vm) -> Result<Entries> {
    vm.start(STACK_BYTES)?;
    let promise = vm.eval(r#"export * from "./main.js";"#, "commons:entry", MODULE)?;
    vm.run_jobs()?;
    let rejected = vm.exported(promise, "rejected")?;
    vm.track_rejections(rejected)?;
    let mut entry = |name| vm.exported(promise, name);
    Ok(Entries {
        load: entry("load")?,
        start: entry("start")?,
        step: entry("step")?,
        deliver: entry("deliver")?,
        resume: entry("resume")?,
        describe: entry("describe")?,
    })
}

impl Script {
    pub fn compile(quickjs: Arc<QuickJs>, call: Call, source: &str, is_typescript: bool) -> Result<Script> {
        let mut store = quickjs.restore(&quickjs.prelude, call)?;
        let vm = &mut Vm::new(store.as_context_mut())?;
        let (source, inline_map) = source_map::split(source.trim_start_matches('\u{feff}'));
        let source = source.strip_prefix("#!").map_or_else(|| source.to_string(), |rest| format!("//{rest}"));
        let (source, file) =
            if is_typescript { (strip_types(vm, &source)?, "function.ts") } else { (source, "function.js") };
        // The wrapper adds no line before the script, so that line numbers stay right.
        let wrap = |source: &str| format!("{WRAPPER}{source}\n}})");
        let (bytecode, shift) = match vm.compile(&wrap(&source), file, GLOBAL)? {
            Ok(bytecode) => (bytecode, WRAPPER.len()),
            Err(_) => match vm.compile(&source, file, MODULE)? {
                Ok(bytecode) => (bytecode, 0),
                Err(why) if is_module(&source) => return Err(Failure::Invalid(why).into()),
                // Compile a CommonJS script again without the wrapper, so that its error reports the right column.
                Err(why) => {
                    return Err(Failure::Invalid(vm.compile(&source, file, GLOBAL)?.err().unwrap_or(why)).into());
                }
            },
        };
        let marked_bytecode = match modules::mark_assignments(&source) {
            Some(marked) if shift > 0 => vm.compile(&wrap(&marked), file, GLOBAL)?.unwrap_or_default(),
            Some(marked) => vm.compile(&marked, file, MODULE)?.unwrap_or_default(),
            None => vec![],
        };
        let source_map = inline_map.and_then(|map| SourceMap::parse(map, file, shift)).map(Arc::new);
        let id = quickjs.top_levels.new_id();
        // The first call can use this instance, and so avoids most of its page faults.
        quickjs.idle.put(id, &quickjs.prelude, store);
        let preparation = modules::preparation(&source, &marked_bytecode);
        Ok(Script { id, quickjs, bytecode, source_map, preparation, top_level_nanos: AtomicU64::new(0) })
    }

    pub async fn run(
        &self,
        mut call: Call,
        mut invocation: Invocation,
        delivery: Option<Delivery>,
    ) -> Result<HttpResponse> {
        call.engine_bytes = self.quickjs.prelude.bytes() + ROOM_BYTES;
        let run = RunRequest::of(&invocation);
        // What a test's seed does must not depend on the content of a cache.
        let (is_replay, run) = (run.is_some(), run.filter(|_| call.simulated.is_none()));
        let (base, checkpoint) =
            run.as_ref().and_then(|run| self.quickjs.checkpoints.get(self.id, run, &invocation.env)).unzip();
        let top_level = base.or_else(|| self.quickjs.top_levels.get(self.id, &invocation.env));
        let snapshot = top_level.as_ref().unwrap_or(&self.quickjs.prelude);
        let body = invocation.request.as_mut().map(|request| std::mem::take(&mut request.body.0)).unwrap_or_default();
        let head = head_of(&invocation, delivery, call.simulated.is_some());
        let mut store = match self.quickjs.idle.take(self.id, snapshot, &call) {
            Some(idle) => idle.reuse(call)?,
            None => self.quickjs.restore(snapshot, call)?,
        };
        if let Some((checkpoint, exports)) = checkpoint.zip(store.data().extra.exports.clone()) {
            checkpoint.changes.apply(&mut store, exports.memory)?;
        }
        let session = &mut store.data_mut().extra;
        (session.invocation, session.source_map) = (Some(invocation), self.source_map.clone());
        let running = async {
            let vm = &mut Vm::new(store.as_context_mut())?;
            if top_level.is_none() {
                self.run_top_level(vm)?;
            }
            vm.store.data_mut().extra.is_replay = is_replay;
            vm.store.data_mut().extra.checkpoints = run.as_ref().map(|_| Orders::default());
            let (head, buffer) = (vm.new_text(&head)?, if body.is_empty() { UNDEFINED } else { vm.new_buffer(&body)? });
            vm.call(self.quickjs.entries.start, head, buffer)?;
            drop(body);
            self.run_event_loop(vm, run.as_ref(), snapshot).await
        };
        let result: Result<HttpResponse> = running.await;
        if result.is_ok() {
            self.quickjs.idle.put(self.id, snapshot, store);
        } else if result.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Failure::Threw(_)))) {
            let state = store.data_mut();
            state.extra.requests.finish_calls(&state.call).await;
        }
        result.or_else(|error: wasmtime::Error| match (error.downcast_ref(), &self.source_map) {
            _ if error.is::<host::Unchecked>() => Ok(HttpResponse::default()),
            (Some(Failure::Threw(why)), Some(map)) => Err(Failure::Threw(map.apply(why)).into()),
            _ => Err(error),
        })
    }

    async fn run_event_loop(
        &self,
        vm: &mut Vm<'_>,
        run: Option<&RunRequest>,
        snapshot: &Arc<Snapshot>,
    ) -> Result<HttpResponse> {
        let Entries { step, resume, .. } = self.quickjs.entries;
        loop {
            vm.run_jobs()?;
            if let Some(run) = run {
                self.update_checkpoints(vm, run, snapshot);
            }
            vm.call(step, UNDEFINED, UNDEFINED)?;
            let state = vm.store.data_mut();
            let reply = match std::mem::take(&mut state.extra.next) {
                Next::Continue => continue,
                Next::Respond(response) => return Ok(response),
                Next::Wait(ms) => state.extra.requests.wait(&state.call, ms).await?,
            };
            match reply {
                Some((head, body)) => vm.pass(resume, &head, &body)?,
                None => vm.call(resume, UNDEFINED, UNDEFINED).map(drop)?,
            }
        }
    }

    /// Takes and drops the checkpoints that the prelude has asked for. No JavaScript is running, so the stack is empty.
    fn update_checkpoints(&self, vm: &mut Vm, run: &RunRequest, snapshot: &Arc<Snapshot>) {
        let orders = vm.store.data_mut().extra.checkpoints.as_mut().map(std::mem::take).unwrap_or_default();
        if let Some(id) = orders.take.filter(|_| vm.memory().0.len() <= checkpoint::RUN_BYTES_MAX) {
            let env = vm.store.data().extra.invocation.as_ref().map(|one| one.env.clone()).unwrap_or_default();
            let changes = snapshot.changes(vm.memory().0);
            let checkpoint = Arc::new(Checkpoint { id, env, snapshot: Arc::downgrade(snapshot), changes });
            self.quickjs.checkpoints.change(self.id, run, |own| own.push(checkpoint));
        }
        if let Some(needed) = orders.retain {
            self.quickjs.checkpoints.change(self.id, run, |own| own.retain(|one| needed.contains(&one.id)));
        }
    }

    /// Runs the script's top-level code as far as it gets without waiting, and takes a snapshot if that is worthwhile and
    /// its result would be the same each time. The instance has not seen the request yet.
    fn run_top_level(&self, vm: &mut Vm) -> Result<()> {
        let started = cpu_time();
        if !self.preparation.is_empty() {
            vm.eval(&self.preparation, "commons:preparation", MODULE)?;
        }
        let entrypoint = vm.store.data().extra.invocation.as_ref().map(|one| one.entrypoint.clone());
        let (evaluated, entrypoint) = (vm.run_bytecode(&self.bytecode)?, vm.new_text(&entrypoint.unwrap_or_default())?);
        vm.call(self.quickjs.entries.load, evaluated, entrypoint)?;
        vm.run_jobs()?;
        let time = cpu_time() - started;
        let earlier = Duration::from_nanos(self.top_level_nanos.fetch_add(time.as_nanos() as u64, Ordering::Relaxed));
        let is_worth_it = earlier + time >= SNAPSHOT_FROM && vm.memory().0.len() <= TopLevels::ONE_BYTES_MAX;
        if !is_worth_it || !vm.store.data().is_repeatable || vm.store.data().extra.has_logged {
            return Ok(());
        }
        self.top_level_nanos.store(0, Ordering::Relaxed);
        // A failure to take the snapshot is ignored, because it only makes later calls slower.
        if let Ok(snapshot) = Snapshot::of(vm.prepare_snapshot(GC_AFTER_BYTES)?) {
            let session = &vm.store.data().extra;
            let env = session.invocation.as_ref().filter(|_| session.has_read_env).map(|one| one.env.clone());
            self.quickjs.top_levels.put(self.id, env, snapshot);
            self.quickjs.idle.remove(self.id);
        }
        Ok(())
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        self.quickjs.top_levels.remove(self.id);
        self.quickjs.idle.remove(self.id);
    }
}

/// Converts TypeScript to JavaScript and preserves line numbers. Types are not checked.
fn strip_types(vm: &mut Vm, source: &str) -> Result<String> {
    vm.eval(SUCRASE, "commons:sucrase", GLOBAL)?;
    let options = r#"{ transforms: ["typescript"], disableESTransforms: true }"#;
    let transform =
        vm.eval(&format!("(source) => sucrase.transform(source, {options}).code"), "commons:strip", GLOBAL)?;
    let source = vm.new_text(source)?;
    match vm.call(transform, source, UNDEFINED).map_err(call::failure) {
        Ok(stripped) => vm.text(stripped),
        Err(Failure::Threw(why)) => Err(Failure::Invalid(format!("{why} in function.ts")).into()),
        Err(failure) => Err(failure.into()),
    }
}

fn is_module(source: &str) -> bool {
    source.lines().map(str::trim_start).any(|line| line.starts_with("export ") || line.starts_with("import "))
}
