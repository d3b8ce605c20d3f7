//! Runs JavaScript and TypeScript in QuickJS, which is itself a WebAssembly module.
//!
//! The worker starts QuickJS once, evaluates the *prelude* (`wasm/prelude`, the APIs that scripts expect) and takes a
//! snapshot of the memory. Every call gets an instance with a copy of that snapshot, and evaluates the script's
//! bytecode in it. A script whose top level takes long gets a snapshot of its own: see [`snapshot`](mod@snapshot).

mod checkpoint;
mod host;
mod idle;
mod modules;
mod order;
mod prelude;
mod requests;
mod snapshot;
mod source_map;
mod vm;
mod web;

use super::call::{self, Call};
use super::wasi::{self, Core};
use crate::SUCRASE;
use checkpoint::{Checkpoint, Checkpoints, Orders, RunRequest};
use host::{Entries, Session, State};
use idle::IdleInstances;
use service_support_guest::engine::{Delivery, Failure, Invocation};
use service_support_guest::http::HttpResponse;
use snapshot::{Snapshot, TopLevels};
use source_map::SourceMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vm::{GLOBAL, MODULE, Vm};
use wasmtime::{AsContextMut, InstancePre, Memory, Module, Result, Store, ensure, format_err};

/// How much of its 1 MiB stack QuickJS lets a script use.
const STACK_BYTES: u32 = 512 << 10;
const FULFILLED: u32 = 1;
/// How much a call may allocate before QuickJS first collects reference cycles. A collection causes the whole
/// copy-on-write snapshot to be copied.
const GC_AFTER_BYTES: u32 = 4 << 20;
/// The free heap space to include in a snapshot, because an instance can be reused only if its memory has not grown.
const ROOM_BYTES: u32 = 256 << 10;
/// A script whose top-level code runs faster than this is not worth a snapshot.
const SNAPSHOT_FROM: Duration = Duration::from_micros(500);
/// Replaces [`SNAPSHOT_FROM`] on a script's first run, which page faults slow down. Taking a snapshot takes about this
/// long.
const FIRST_SNAPSHOT_FROM: Duration = Duration::from_millis(10);
/// The start of the function in which a CommonJS script is wrapped.
const WRAPPER: &str = "(function (exports, module, require) {";

/// QuickJS with its prelude, ready to be instantiated.
pub struct QuickJs {
    linked: InstancePre<State>,
    /// The state of an instance after it has evaluated the prelude.
    prelude: Arc<Snapshot>,
    scratch: u32,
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
    reads_last_match: bool,
    has_run: AtomicBool,
}

impl QuickJs {
    pub fn boot(module: &Module, call: Call) -> Result<(QuickJs, Call)> {
        let mut linker = wasi::linker(module)?;
        host::define(&mut linker)?;
        let linked = linker.instantiate_pre(module)?;
        let (mut store, _) = instantiate(&linked, call)?;
        let vm = &mut Vm::new(store.as_context_mut())?;
        let entries = evaluate_prelude(vm)?;
        prepare_for_snapshot(vm)?;
        let (prelude, scratch) = (Arc::new(Snapshot::of(vm.memory().0)?), store.data().extra.scratch);
        let (top_levels, idle, checkpoints) = Default::default();
        Ok((QuickJs { linked, prelude, scratch, entries, top_levels, idle, checkpoints }, store.into_data().call))
    }

    /// Returns a new instance in the state of a snapshot.
    fn restore(&self, snapshot: &Snapshot, call: Call) -> Result<Store<State>> {
        let (mut store, memory) = instantiate(&self.linked, call)?;
        snapshot.restore(&mut store, memory)?;
        let session = &mut store.data_mut().extra;
        (session.scratch, session.entries) = (self.scratch, Some(self.entries));
        Ok(store)
    }
}

fn prepare_for_snapshot(vm: &mut Vm) -> Result<()> {
    vm.export::<_, ()>("qjs_run_gc", ())?;
    let room: u32 = vm.export("wasm_malloc", ROOM_BYTES)?;
    vm.export::<_, ()>("wasm_free", room)?;
    let allocated: u32 = vm.export("qjs_get_allocated_size", ())?;
    vm.export("qjs_set_gc_threshold", allocated + GC_AFTER_BYTES)
}

fn instantiate(linked: &InstancePre<State>, call: Call) -> Result<(Store<State>, Memory)> {
    let mut store = call::store(linked.module().engine(), Core::new(call, Session::default()));
    let instance = linked.instantiate(&mut store)?;
    let memory = instance.get_memory(&mut store, "memory").ok_or_else(|| format_err!("QuickJS exports no memory"))?;
    store.data_mut().extra.instance = Some((instance, memory));
    Ok((store, memory))
}

fn evaluate_prelude(vm: &mut Vm) -> Result<Entries> {
    vm.export::<_, ()>("_initialize", ())?;
    ensure!(vm.export::<_, i32>("qjs_init", ())? == 0, "QuickJS did not start");
    vm.store.data_mut().extra.scratch = vm.allocate(&[0; 4])?;
    vm.export::<_, ()>("qjs_set_max_stack_size", STACK_BYTES)?;
    vm.export::<_, ()>("qjs_set_module_loader", 1)?;
    vm.export::<_, ()>("qjs_set_promise_rejection_handler", 1)?;
    let (name, global): (u32, u32) = (vm.allocate(b"host")?, vm.export("qjs_get_global", ())?);
    let function: u32 = vm.export("qjs_new_host_function", (name, 4, 3))?;
    vm.export::<_, i32>("qjs_set_prop_string", (global, name, function))?;
    let promise = vm.eval(r#"export * from "./main.js";"#, "commons:entry", MODULE)?;
    vm.run_jobs()?;
    let exports = vm.export("qjs_promise_result", promise)?;
    ensure!(
        vm.export::<_, u32>("qjs_promise_state", promise)? == FULFILLED,
        "the prelude failed: {}",
        vm.text(exports)?
    );
    let mut entry = |name| vm.property(exports, name);
    let entries = Entries {
        load: entry("load")?,
        start: entry("start")?,
        step: entry("step")?,
        rejected: entry("rejected")?,
        describe: entry("describe")?,
    };
    Ok(entries)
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
        let wrapped = format!("{WRAPPER}{source}\n}})");
        let (bytecode, shift) = match vm.compile(&wrapped, file, GLOBAL)? {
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
        let source_map = inline_map.and_then(|map| SourceMap::parse(map, file, shift)).map(Arc::new);
        let id = quickjs.top_levels.new_id();
        // The first call can use this instance, and so avoids most of its page faults.
        quickjs.idle.put(id, &quickjs.prelude, store);
        let reads_last_match = modules::reads_last_match(&source);
        Ok(Script { id, quickjs, bytecode, source_map, reads_last_match, has_run: AtomicBool::new(false) })
    }

    pub fn run(&self, mut call: Call, invocation: Invocation, delivery: Option<Delivery>) -> Result<HttpResponse> {
        call.engine_bytes = self.quickjs.prelude.bytes();
        // What a test's seed does must not depend on the content of a cache.
        let run = RunRequest::of(&invocation).filter(|_| call.simulated.is_none());
        let (base, checkpoint) =
            run.as_ref().and_then(|run| self.quickjs.checkpoints.get(self.id, run, &invocation.env)).unzip();
        let top_level = base.or_else(|| self.quickjs.top_levels.get(self.id, &invocation.env));
        let snapshot = top_level.as_ref().unwrap_or(&self.quickjs.prelude);
        let mut store = match self.quickjs.idle.take(self.id, snapshot) {
            Some(store) => idle::reuse(store, snapshot, call)?,
            None => self.quickjs.restore(snapshot, call)?,
        };
        if let Some((checkpoint, (_, memory))) = checkpoint.zip(store.data().extra.instance) {
            checkpoint.changes.apply(&mut store, memory)?;
        }
        let session = &mut store.data_mut().extra;
        (session.invocation, session.delivery) = (Some(invocation), delivery);
        session.source_map = self.source_map.clone();
        let (vm, entries) = (&mut Vm::new(store.as_context_mut())?, self.quickjs.entries);
        let mut drive = || {
            if top_level.is_none() {
                self.run_top_level(vm)?;
            }
            vm.store.data_mut().extra.checkpoints = run.as_ref().map(|_| Orders::default());
            vm.call(entries.start, entries.start)?;
            loop {
                vm.run_jobs()?;
                if let Some(run) = &run {
                    self.update_checkpoints(vm, run, snapshot);
                }
                let nothing = vm.call(entries.step, entries.step)?;
                vm.export::<_, ()>("qjs_free_value", nothing)?;
                if let Some(response) = vm.store.data_mut().extra.response.take() {
                    return Ok(response);
                }
            }
        };
        let result = drive();
        if result.is_ok() {
            self.quickjs.idle.put(self.id, snapshot, store);
        }
        result.or_else(|error: wasmtime::Error| match (error.downcast_ref(), &self.source_map) {
            _ if error.is::<host::Unchecked>() => Ok(HttpResponse::default()),
            (Some(Failure::Threw(why)), Some(map)) => Err(Failure::Threw(map.apply(why)).into()),
            _ => Err(error),
        })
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

    /// Runs the script's top-level code as far as it gets without waiting, and takes a snapshot if the code is slow and
    /// its result would be the same each time. The instance has not seen the request yet.
    fn run_top_level(&self, vm: &mut Vm) -> Result<()> {
        let started = Instant::now();
        if self.reads_last_match {
            vm.eval(modules::RECORD_MATCHES, "commons:matches", MODULE)?;
        }
        let evaluated = vm.value_from("qjs_eval_bytecode", &self.bytecode)?;
        let evaluated = vm.checked(evaluated)?;
        vm.call(self.quickjs.entries.load, evaluated)?;
        vm.run_jobs()?;
        let slow = if self.has_run.swap(true, Ordering::Relaxed) { SNAPSHOT_FROM } else { FIRST_SNAPSHOT_FROM };
        let is_worth_it = started.elapsed() >= slow && vm.memory().0.len() <= TopLevels::ONE_BYTES_MAX;
        if !is_worth_it || !vm.store.data().is_repeatable || vm.store.data().extra.has_logged {
            return Ok(());
        }
        prepare_for_snapshot(vm)?;
        // A failure to take the snapshot is ignored, because it only makes later calls slower.
        if let Ok(snapshot) = Snapshot::of(vm.memory().0) {
            let session = &vm.store.data().extra;
            let env = session.invocation.as_ref().filter(|_| session.has_read_env).map(|one| one.env.clone());
            self.quickjs.top_levels.put(self.id, env, snapshot);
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
    let source = vm.value_from("qjs_new_string", source.as_bytes())?;
    match vm.call(transform, source).map_err(call::failure) {
        Ok(stripped) => vm.text(stripped),
        Err(Failure::Threw(why)) => Err(Failure::Invalid(format!("{why} in function.ts")).into()),
        Err(failure) => Err(failure.into()),
    }
}

fn is_module(source: &str) -> bool {
    source.lines().map(str::trim_start).any(|line| line.starts_with("export ") || line.starts_with("import "))
}
