//! The node's side of the engine. It loads programs into the worker, admits calls and relays their host calls.

mod admission;
mod cache;
mod process;

use crate::protocol::{Source, ToWorker};
use crate::{QUICKJS, lock};
use admission::{Admission, Estimate};
use cache::Cache;
use futures::future::BoxFuture;
use guest::engine::memory::GuestMemory;
use guest::engine::slots::Slots;
use guest::engine::{Engine, Failure, Host, Invocation, Lane, Language, Program, Report};
use lru::LruCache;
use process::Worker;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout_at};

/// The maximum number of programs that the worker keeps loaded.
const PROGRAMS_MAX: usize = 1024;
/// The maximum total size of the code that the worker keeps loaded.
const LOADED_BYTES_MAX: usize = 256 << 20;
const SCRIPT_BYTES_MAX: usize = 8 << 20;
/// The longest time that the worker may take to load a program.
const LOAD_TIME: Duration = Duration::from_secs(60);

pub struct Supervisor {
    cache: Arc<Cache>,
    slots: Slots,
    session: Mutex<Option<Arc<Session>>>,
}

/// One worker process, and the programs that it has loaded.
struct Session {
    worker: Arc<Worker>,
    programs: Mutex<LruCache<Program, Arc<OnceCell<Loaded>>>>,
}

/// A program in the worker, which is unloaded when this is dropped.
struct Loaded {
    id: u64,
    bytes: usize,
    estimate: Estimate,
    worker: Weak<Worker>,
}

impl Drop for Loaded {
    fn drop(&mut self) {
        if let Some(worker) = self.worker.upgrade() {
            worker.send(ToWorker::Unload { program: self.id });
        }
    }
}

impl Engine for Supervisor {
    fn run<'a>(&'a self, program: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move { self.invoke(None, program, invocation, host).await.unwrap_or_else(Report::from) })
    }

    fn run_within<'a>(
        &'a self,
        memory: GuestMemory,
        program: &'a Program,
        invocation: Invocation,
        host: &'a dyn Host,
    ) -> BoxFuture<'a, Report> {
        Box::pin(async move { self.invoke(Some(memory), program, invocation, host).await.unwrap_or_else(Report::from) })
    }
}

impl Supervisor {
    pub fn new(cache: PathBuf) -> Supervisor {
        Supervisor { cache: Arc::new(Cache::new(cache)), slots: Slots::default(), session: Mutex::default() }
    }

    async fn invoke(
        &self,
        memory: Option<GuestMemory>,
        program: &Program,
        mut invocation: Invocation,
        host: &dyn Host,
    ) -> Result<Report, Failure> {
        let (until, session) = (Instant::now() + invocation.time, self.session()?);
        let admission = Admission { slots: &self.slots, memory, account: &program.account, host, until };
        let cell = session.cell(program);
        let loading = cell.get_or_try_init(|| self.load(&session, program, &admission));
        let loaded = timeout_at(until, loading).await.map_err(|_| Failure::Compiling)??;
        check_time_left(until.saturating_duration_since(Instant::now()), invocation.time, invocation.limits.wall)?;
        let (delivery, lockstep) = (host.delivery(), host.lockstep().map(|lockstep| lockstep.start()));
        let admitted = admission.wait(delivery.is_some_and(|delivery| delivery.has_more), &loaded.estimate).await?;
        invocation.time = invocation.limits.wall.min(until.saturating_duration_since(Instant::now()));
        let (id, time, account) = (session.worker.new_id(), invocation.time, program.account.clone());
        let message = ToWorker::Run {
            id,
            account,
            program: loaded.id,
            invocation,
            delivery,
            lockstep,
            replay: host.replay(),
            is_step: host.lane() == Lane::Step,
            granted_bytes: admitted.granted_bytes(),
            now: host.now(),
        };
        let ended = session.worker.request(id, message, admitted, time, host).await;
        // A guest that failed may have stopped before it had its memory.
        if let (Ok(_), Some(bytes)) = (&ended.report.result, ended.used_bytes) {
            loaded.estimate.record(bytes);
        }
        Ok(ended.report)
    }

    /// Returns the running worker, or starts one.
    fn session(&self) -> Result<Arc<Session>, Failure> {
        let mut current = lock(&self.session);
        if let Some(session) = current.as_ref().filter(|session| session.worker.is_alive()) {
            return Ok(session.clone());
        }
        let worker = self.cache.directory().and_then(|directory| Worker::start(&directory));
        let worker = worker.map_err(|error| Failure::Unavailable(format!("cannot start the engine: {error}")))?;
        Ok(current.insert(Arc::new(Session { worker, programs: Mutex::new(LruCache::unbounded()) })).clone())
    }

    async fn load(&self, session: &Session, program: &Program, admission: &Admission<'_>) -> Result<Loaded, Failure> {
        match self.load_once(session, program, admission).await {
            // Try once more: the cached file was damaged or made by another release, and has now been deleted.
            Err(Failure::Unavailable(_)) => self.load_once(session, program, admission).await,
            loaded => loaded,
        }
    }

    async fn load_once(
        &self,
        session: &Session,
        program: &Program,
        admission: &Admission<'_>,
    ) -> Result<Loaded, Failure> {
        let host = admission.host;
        let code = async {
            host.code().await.map_err(|error| Failure::Unavailable(format!("cannot read the code: {}", error.detail)))
        };
        let (source, file, bytes) = if program.language == Language::Wasm {
            let file = self.cache.compiled(&program.account, &program.digest, code).await?;
            let bytes = std::fs::metadata(&file).map_or(0, |metadata| metadata.len() as usize);
            (Source::Compiled(file.clone()), file, bytes)
        } else {
            let text = script(code.await?)?;
            // QuickJS is compiled under the empty account name, which no account has, so that it does not wait for any
            // account's modules.
            let quickjs =
                self.cache.compiled("", include_str!("../../data/SHA256SUMS"), async { Ok(QUICKJS.to_vec()) });
            let (quickjs, bytes) = (quickjs.await?, text.len());
            let is_typescript = program.language == Language::TypeScript;
            (Source::Script { text, is_typescript, quickjs: quickjs.clone() }, quickjs, bytes)
        };
        let (worker, estimate) = (&session.worker, Estimate::default());
        let admitted = admission.wait(false, &estimate).await?;
        let loaded = Loaded { id: worker.new_id(), bytes, estimate, worker: Arc::downgrade(worker) };
        let (account, granted_bytes) = (program.account.clone(), admitted.granted_bytes());
        let message = ToWorker::Load { id: loaded.id, account, source, granted_bytes };
        let result = worker.request(loaded.id, message, admitted, LOAD_TIME, host).await.report.result;
        if let Err(Failure::Unavailable(why)) = &result {
            tracing::info!(file = %file.display(), why, "discarding compiled code that cannot be loaded");
            let _ = std::fs::remove_file(&file);
        }
        result?;
        session.make_room(bytes);
        Ok(loaded)
    }
}

impl Session {
    fn cell(&self, program: &Program) -> Arc<OnceCell<Loaded>> {
        let mut programs = lock(&self.programs);
        let cell = programs.get_or_insert_ref(program, Arc::default).clone();
        if programs.len() > PROGRAMS_MAX {
            programs.pop_lru();
        }
        cell
    }

    /// Unloads the least recently used programs until there is room for `bytes` more bytes of code.
    fn make_room(&self, bytes: usize) {
        let mut programs = lock(&self.programs);
        let size = |cell: &OnceCell<Loaded>| cell.get().map_or(0, |loaded| loaded.bytes);
        let mut total = bytes + programs.iter().map(|(_, cell)| size(cell)).sum::<usize>();
        while total > LOADED_BYTES_MAX && programs.len() > 1 {
            total -= programs.pop_lru().map_or(0, |(_, cell)| size(&cell)).min(total);
        }
    }
}

/// Fails if compiling has used up nearly all of the caller's `time`, because the code would be stopped halfway.
fn check_time_left(left: Duration, time: Duration, wall: Duration) -> Result<(), Failure> {
    if left < time.min(wall) / 10 { Err(Failure::Compiling) } else { Ok(()) }
}

fn script(code: Vec<u8>) -> Result<String, Failure> {
    if code.len() > SCRIPT_BYTES_MAX {
        return Err(Failure::Invalid(format!("a script may have at most {} MiB", SCRIPT_BYTES_MAX >> 20)));
    }
    Ok(charset::decode(&code, None).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_does_not_start_when_compiling_has_left_less_than_a_tenth_of_its_time() {
        let ms = Duration::from_millis;
        for (time, wall, least) in [(10_000, 30_000, 1000), (630_000, 30_000, 3000), (10_000, 900_000, 1000)] {
            assert_eq!(check_time_left(ms(least), ms(time), ms(wall)), Ok(()));
            assert_eq!(check_time_left(ms(least - 1), ms(time), ms(wall)), Err(Failure::Compiling));
        }
    }
}
