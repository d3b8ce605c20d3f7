//! The node's side of the engine. It loads programs into the worker, admits calls and relays their host calls.

mod cache;
mod process;

use crate::protocol::{Source, ToWorker};
use crate::{QUICKJS, lock};
use cache::Cache;
use futures::FutureExt;
use futures::future::BoxFuture;
use lru::LruCache;
use process::Worker;
use service_support_guest::engine::slots::{self, Slot, Slots};
use service_support_guest::engine::{Engine, Failure, Host, Invocation, Lane, Language, Program, Report};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, Weak};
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
/// The longest time for which a step waits for a slot, before its job tries again.
const STEP_SLOT_WAIT: Duration = Duration::from_secs(60);

pub struct Supervisor {
    cache: Arc<Cache>,
    /// They are created at the first call, which tells how much memory the node has.
    slots: OnceLock<Slots>,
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
        Box::pin(async move { self.invoke(program, invocation, host).await.unwrap_or_else(Report::from) })
    }
}

impl Supervisor {
    pub fn new(cache: PathBuf) -> Supervisor {
        Supervisor { cache: Arc::new(Cache::new(cache)), slots: OnceLock::new(), session: Mutex::default() }
    }

    async fn invoke(&self, program: &Program, mut invocation: Invocation, host: &dyn Host) -> Result<Report, Failure> {
        let (until, session) = (Instant::now() + invocation.time, self.session()?);
        self.slots.get_or_init(|| Slots::new(invocation.shared_memory_bytes));
        let cell = session.cell(program);
        let loading = cell.get_or_try_init(|| self.load(&session, program, host, until));
        let loaded = timeout_at(until, loading).await.map_err(|_| Failure::Compiling)??;
        check_time_left(until.saturating_duration_since(Instant::now()), invocation.time, invocation.limits.wall)?;
        let (delivery, lockstep) = (host.delivery(), host.lockstep().map(|lockstep| lockstep.start()));
        let slot = self.slot(program, host, delivery.is_some_and(|delivery| delivery.has_more), until).await?;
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
            now: host.now(),
        };
        Ok(session.worker.request(id, message, slot, time, host).await)
    }

    async fn slot(
        &self,
        program: &Program,
        host: &dyn Host,
        is_upload: bool,
        until: Instant,
    ) -> Result<Option<Slot>, Failure> {
        // The host of a script under a virtual clock applies the limits itself.
        let Some(slots) = self.slots.get().filter(|_| host.lockstep().is_none()) else { return Ok(None) };
        let wait = if host.lane() == Lane::Step { STEP_SLOT_WAIT } else { slots::WAIT };
        let late = timeout_at(until.min(Instant::now() + wait), std::future::pending::<()>()).map(drop);
        slots.take(&program.account, host.lane(), is_upload, late).await.map(Some)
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

    async fn load(
        &self,
        session: &Session,
        program: &Program,
        host: &dyn Host,
        until: Instant,
    ) -> Result<Loaded, Failure> {
        match self.load_once(session, program, host, until).await {
            // Try once more: the cached file was damaged or made by another release, and has now been deleted.
            Err(Failure::Unavailable(_)) => self.load_once(session, program, host, until).await,
            loaded => loaded,
        }
    }

    async fn load_once(
        &self,
        session: &Session,
        program: &Program,
        host: &dyn Host,
        until: Instant,
    ) -> Result<Loaded, Failure> {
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
        let (worker, slot) = (&session.worker, self.slot(program, host, false, until).await?);
        let loaded = Loaded { id: worker.new_id(), bytes, worker: Arc::downgrade(worker) };
        let message = ToWorker::Load { id: loaded.id, account: program.account.clone(), source };
        let result = worker.request(loaded.id, message, slot, LOAD_TIME, host).await.result;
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
    String::from_utf8(code).map_err(|error| Failure::Invalid(format!("the script is not UTF-8: {error}")))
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
