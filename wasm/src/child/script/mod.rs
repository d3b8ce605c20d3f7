//! Runs JavaScript and TypeScript in QuickJS, which is itself a WebAssembly module.
//!
//! The worker starts QuickJS once, evaluates the *prelude* (`wasm/prelude`, the APIs that scripts expect) and takes a
//! snapshot of the memory. Every call gets a new instance with a copy of that snapshot, and evaluates the script's
//! bytecode in it. The snapshot never contains users' code or data.

mod host;
mod prelude;
mod vm;
mod web;

use super::call::{self, Call};
use super::wasi::{self, Core};
use crate::SUCRASE;
use host::{Entries, Session, State};
use service_support_guest::engine::{Failure, Invocation};
use service_support_guest::http::HttpResponse;
use std::sync::Arc;
use vm::{GLOBAL, MODULE, Vm};
use wasmtime::{AsContextMut, InstancePre, Memory, Module, Result, Store, ensure, format_err};

const PAGE_BYTES: usize = 4096;
/// How much of its 1 MiB stack QuickJS lets a script use.
const STACK_BYTES: u32 = 512 << 10;
const FULFILLED: u32 = 1;

/// QuickJS with its prelude, ready to be instantiated.
pub struct QuickJs {
    linked: InstancePre<State>,
    snapshot: Snapshot,
}

/// The state of an instance after it has evaluated the prelude.
struct Snapshot {
    /// The size of the memory, in WebAssembly's pages.
    size: u64,
    /// The parts of the memory that differ from those of a new instance, with their addresses.
    changed: Vec<(usize, Vec<u8>)>,
    scratch: u32,
    entries: Entries,
}

/// A compiled script.
pub struct Script {
    quickjs: Arc<QuickJs>,
    bytecode: Vec<u8>,
}

impl QuickJs {
    pub fn boot(module: &Module, call: Call) -> Result<(QuickJs, Call)> {
        let mut linker = wasi::linker(module)?;
        host::define(&mut linker)?;
        let linked = linker.instantiate_pre(module)?;
        let (mut store, memory) = instantiate(&linked, call)?;
        let mut initial = memory.data(&store).to_vec();
        let entries = evaluate_prelude(&mut Vm::new(store.as_context_mut())?)?;
        // The stack is at the start of the memory, and holds nothing between calls.
        let instance = store.data().extra.instance.map(|(instance, _)| instance);
        let stack_top = instance.and_then(|instance| instance.get_global(&mut store, "__stack_pointer"));
        let stack_top = stack_top.and_then(|pointer| pointer.get(&mut store).i32()).unwrap_or(0) as usize;
        initial.resize(memory.data_size(&store), 0);
        let pages = memory.data(&store).chunks(PAGE_BYTES).zip(initial.chunks(PAGE_BYTES)).enumerate();
        let changed = pages.skip(stack_top / PAGE_BYTES).filter(|(_, (now, before))| now != before);
        let changed = changed.map(|(page, (now, _))| (page * PAGE_BYTES, now.to_vec())).collect();
        let snapshot = Snapshot { size: memory.size(&store), changed, scratch: store.data().extra.scratch, entries };
        Ok((QuickJs { linked, snapshot }, store.into_data().call))
    }

    /// Returns a new instance in the state of the snapshot.
    fn restore(&self, call: Call) -> Result<Store<State>> {
        let (mut store, memory) = instantiate(&self.linked, call)?;
        let missing = self.snapshot.size - memory.size(&store);
        memory.grow(&mut store, missing)?;
        let bytes = memory.data_mut(&mut store);
        for (at, page) in &self.snapshot.changed {
            bytes[*at..][..page.len()].copy_from_slice(page);
        }
        let session = &mut store.data_mut().extra;
        (session.scratch, session.entries) = (self.snapshot.scratch, Some(self.snapshot.entries));
        Ok(store)
    }
}

fn instantiate(linked: &InstancePre<State>, call: Call) -> Result<(Store<State>, Memory)> {
    let mut store = call::store(linked.module().engine(), Core::new(call, Session::new()));
    let instance = linked.instantiate(&mut store)?;
    let memory = instance.get_memory(&mut store, "memory").ok_or_else(|| format_err!("QuickJS has no memory"))?;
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
        start: entry("start")?,
        step: entry("step")?,
        rejected: entry("rejected")?,
        describe: entry("describe")?,
    };
    vm.export::<_, ()>("qjs_run_gc", ())?;
    Ok(entries)
}

impl Script {
    pub fn compile(quickjs: Arc<QuickJs>, call: Call, source: &str, is_typescript: bool) -> Result<Script> {
        let mut store = quickjs.restore(call)?;
        let vm = &mut Vm::new(store.as_context_mut())?;
        let source = source.trim_start_matches('\u{feff}');
        let source = source.strip_prefix("#!").map_or_else(|| source.to_string(), |rest| format!("//{rest}"));
        let (source, file) =
            if is_typescript { (strip_types(vm, &source)?, "function.ts") } else { (source, "function.js") };
        // The wrapper adds no line before the script, so that line numbers stay right.
        let wrapped = format!("(function (exports, module, require) {{{source}\n}})");
        let bytecode = match vm.compile(&wrapped, file, GLOBAL)? {
            Ok(bytecode) => bytecode,
            Err(_) => match vm.compile(&source, file, MODULE)? {
                Ok(bytecode) => bytecode,
                Err(why) if is_module(&source) => return Err(Failure::Invalid(why).into()),
                // Compile a CommonJS script again without the wrapper, so that its error reports the right column.
                Err(why) => {
                    return Err(Failure::Invalid(vm.compile(&source, file, GLOBAL)?.err().unwrap_or(why)).into());
                }
            },
        };
        Ok(Script { quickjs, bytecode })
    }

    pub fn run(&self, call: Call, invocation: Invocation) -> Result<HttpResponse> {
        let mut store = self.quickjs.restore(call)?;
        store.data_mut().extra.invocation = Some(invocation);
        let (vm, entries) = (&mut Vm::new(store.as_context_mut())?, self.quickjs.snapshot.entries);
        let mut drive = || {
            let evaluated = vm.value_from("qjs_eval_bytecode", &self.bytecode)?;
            let evaluated = vm.checked(evaluated)?;
            vm.call(entries.start, evaluated)?;
            loop {
                vm.run_jobs()?;
                let nothing = vm.call(entries.step, evaluated)?;
                vm.export::<_, ()>("qjs_free_value", nothing)?;
                if let Some(response) = vm.store.data_mut().extra.response.take() {
                    return Ok(response);
                }
            }
        };
        drive().or_else(
            |error: wasmtime::Error| if error.is::<host::Unchecked>() { Ok(Default::default()) } else { Err(error) },
        )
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
