//! The worker process. Its main thread reads the node's messages, and each load and call runs as a [`task`].

use super::call::{self, Call};
use super::command::Command;
use super::component::HttpComponent;
use super::grant::Grant;
use super::link::{Link, Output};
use super::scheduler::Scheduler;
use super::script::{QuickJs, Script};
use super::simulated::Simulated;
use super::{STACK_BYTES, task, upload};
use crate::lock;
use crate::protocol::{FromWorker, Source, ToWorker, read_with_body};
use futures::FutureExt;
use guest::engine::{Delivery, Failure, Invocation, Limits, Report};
use guest::http::HttpResponse;
use std::collections::BTreeMap;
use std::io::BufWriter;
use std::os::fd::AsFd;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wasmtime::component::Component;
use wasmtime::{Engine, Module, Precompiled, Result, ensure};

/// The resource limits for parsing a script and stripping its types.
const LOAD_LIMITS: Limits = Limits {
    wall: Duration::from_secs(60),
    cpu: Duration::from_secs(20),
    memory_bytes: 256 << 20,
    body_bytes: 0,
    log_bytes: 0,
};

/// Each guest may need a thread at the same time, so this is more than the node has slots.
const THREADS_MAX: usize = 4096;

enum Program {
    Script(Script),
    Command(Command),
    Component(HttpComponent),
}

enum Compiled {
    Module(Module),
    Component(Component),
}

struct Worker {
    engine: Engine,
    scheduler: Arc<Scheduler>,
    output: Output,
    quickjs: Mutex<Option<Arc<QuickJs>>>,
    programs: Mutex<BTreeMap<u64, Arc<Program>>>,
    requests: Mutex<BTreeMap<u64, Arc<Link>>>,
}

/// Serves the node until its input ends.
pub fn main(cache: PathBuf) -> Result<()> {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    let worker = Arc::new(Worker {
        engine: super::engine()?,
        scheduler: Scheduler::new(cores),
        output: Arc::new(Mutex::new(BufWriter::new(std::io::stdout().as_fd().try_clone_to_owned()?.into()))),
        quickjs: Mutex::default(),
        programs: Mutex::default(),
        requests: Mutex::default(),
    });
    super::page_map::open();
    confine::this_process(Some(&cache))?;
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime
        .worker_threads(1)
        .max_blocking_threads(THREADS_MAX)
        .thread_stack_size(STACK_BYTES)
        .enable_time()
        .build()?;
    let _entered = runtime.enter();
    let ticking = worker.clone();
    std::thread::spawn(move || ticking.scheduler.tick(&ticking.engine));
    let mut input = std::io::stdin().lock();
    while let Some(message) = read_with_body(&mut input) {
        worker.handle(message);
    }
    // Dropping the runtime would wait for the running guests.
    std::process::exit(0)
}

impl Worker {
    fn handle(self: &Arc<Worker>, message: ToWorker) {
        let link = |id| lock(&self.requests).get(&id).cloned();
        match message {
            ToWorker::Load { id, account, source, granted_bytes } => {
                self.start(id, account, LOAD_LIMITS, granted_bytes, move |worker, call| async move {
                    let link = call.link.clone();
                    let program = Arc::new(worker.load(source, call)?);
                    // Do not store the program if the node has cancelled the load, because its `Unload` message may have
                    // arrived already.
                    let mut programs = lock(&worker.programs);
                    if !link.is_cancelled() {
                        programs.insert(id, program);
                    }
                    Ok(HttpResponse::default())
                })
            }
            ToWorker::Unload { program } => drop(lock(&self.programs).remove(&program)),
            ToWorker::Run {
                id,
                account,
                program,
                invocation,
                delivery,
                lockstep,
                replay,
                is_step,
                granted_bytes,
                now,
            } => {
                let received = Instant::now();
                let program = lock(&self.programs).get(&program).cloned();
                let limits = Limits { wall: invocation.time, ..invocation.limits };
                self.start(id, account, limits, granted_bytes, move |_, mut call| async move {
                    let program = program.ok_or_else(|| Failure::Unavailable("the program is not loaded".into()))?;
                    call.is_step = is_step;
                    call.link.set_time(now, received);
                    call.simulated = lockstep.map(Simulated::new);
                    // A WASI command can make no calls, so its retries need no tape.
                    if let Some(replay) = replay.filter(|_| !matches!(*program, Program::Command(_))) {
                        call.link.start_tape(replay);
                    }
                    program.run(call, invocation, delivery).await.or_else(upload::refuse_too_large)
                });
            }
            ToWorker::Reply { id, call, reply, now } => {
                if let Some(link) = link(id) {
                    link.set_time(now, Instant::now());
                    link.reply(call, reply);
                }
            }
            ToWorker::Waited { id, time } => link(id).iter().for_each(|link| lock(&link.waits).for_connections = time),
            ToWorker::Granted { id, bytes } => link(id).iter().for_each(|link| link.grant.answer(bytes)),
            ToWorker::Cancel { id } => link(id).iter().for_each(|link| link.cancel()),
        }
    }

    /// Runs `work` as a task, and reports its result to the node.
    fn start<F: Future<Output = Result<HttpResponse>> + Send>(
        self: &Arc<Worker>,
        id: u64,
        account: String,
        limits: Limits,
        granted_bytes: u64,
        work: impl FnOnce(Arc<Worker>, Call) -> F + Send + 'static,
    ) {
        let (worker, link) = (self.clone(), Arc::new(Link::new(id, self.output.clone(), Grant::new(granted_bytes))));
        lock(&self.requests).insert(id, link.clone());
        task::spawn(async move {
            let call = Call::new(link.clone(), limits, worker.scheduler.enter(account));
            let log = call.log.clone();
            let result = match AssertUnwindSafe(work(worker.clone(), call)).catch_unwind().await {
                Ok(result) => result.map_err(call::failure),
                Err(_) => Err(Failure::Crashed("the engine panicked during this call".into())),
            };
            lock(&worker.requests).remove(&id);
            let mut logs = log.take();
            logs.extend(link.tape().and_then(|tape| tape.warning()).map(|warning| ("warn".into(), warning)));
            link.send(&FromWorker::Done { id, report: Report { result, logs }, used_bytes: link.grant.used_bytes() });
        });
    }

    fn load(&self, source: Source, call: Call) -> Result<Program> {
        match source {
            Source::Script { text, is_typescript, quickjs } => {
                let (quickjs, call) = self.quickjs(&quickjs, call)?;
                Ok(Program::Script(Script::compile(quickjs, call, &text, is_typescript)?))
            }
            Source::Compiled(file) => match self.read(&file)? {
                Compiled::Module(module) => Ok(Program::Command(Command::link(&module)?)),
                Compiled::Component(component) => Ok(Program::Component(HttpComponent::link(&component)?)),
            },
        }
    }

    /// Returns QuickJS, and prepares it on first use within the limits of `call`.
    fn quickjs(&self, file: &Path, call: Call) -> Result<(Arc<QuickJs>, Call)> {
        let mut shared = lock(&self.quickjs);
        if let Some(quickjs) = &*shared {
            return Ok((quickjs.clone(), call));
        }
        let Compiled::Module(module) = self.read(file)? else { wasmtime::bail!("QuickJS must be a core module") };
        let (quickjs, call) = QuickJs::boot(&module, call)?;
        let quickjs = shared.insert(Arc::new(quickjs));
        tokio::spawn(quickjs.clone().drop_unused_instances());
        Ok((quickjs.clone(), call))
    }

    fn read(&self, file: &Path) -> Result<Compiled, Failure> {
        let read = || {
            let bytes = std::fs::read(file)?;
            let (artefact, sum) = bytes.split_at(bytes.len().saturating_sub(4));
            ensure!(sum == crc32fast::hash(artefact).to_le_bytes(), "the file is damaged");
            // SAFETY: wasmtime requires bytes that its own compiler made. The node writes only the output of its
            // compiler to the cache, this process cannot write there, and the checksum rules out damage.
            #[allow(unsafe_code)]
            Ok(match Engine::detect_precompiled(artefact) {
                Some(Precompiled::Component) => {
                    Compiled::Component(unsafe { Component::deserialize(&self.engine, artefact)? })
                }
                _ => Compiled::Module(unsafe { Module::deserialize(&self.engine, artefact)? }),
            })
        };
        read().map_err(|error: wasmtime::Error| Failure::Unavailable(format!("cannot load compiled code: {error:#}")))
    }
}

impl Program {
    async fn run(
        &self,
        mut call: Call,
        mut invocation: Invocation,
        delivery: Option<Delivery>,
    ) -> Result<HttpResponse> {
        call.shared_memory_bytes = invocation.shared_memory_bytes;
        let limits = call.limits;
        let needs_whole = !matches!(self, Program::Script(_)) && delivery.is_some_and(|delivery| delivery.has_more);
        if let Some(request) = invocation.request.as_mut().filter(|_| needs_whole) {
            upload::read_rest(&call, &request.headers, &mut request.body.0)?;
        }
        let response = match self {
            Program::Script(script) => script.run(call, invocation, delivery).await?,
            // An invocation without a request only validates the program. For commands and components, linking has
            // already checked the imports and exports.
            _ if invocation.request.is_none() => HttpResponse::default(),
            Program::Command(command) => command.run(call, invocation)?,
            Program::Component(component) => component.run(call, invocation)?,
        };
        call::check_size("the response", limits, "", &response.headers, &response.body.0)?;
        Ok(response)
    }
}
