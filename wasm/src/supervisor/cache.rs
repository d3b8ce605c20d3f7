//! The node's directory of compiled code. Only the node writes to it, with the output of its own compiler processes.
//!
//! A file holds wasmtime's artefact, followed by its CRC-32. Any file may be deleted at any time.

use crate::protocol::COMPILER;
use crate::{lock, sha256};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use guest::engine::Failure;
use guest::engine::slots::PerAccount;
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;

/// The maximum number of compilers that run at once. Each account can use only one of them at a time.
const COMPILERS_MAX: usize = 2;
const BYTES_MAX: u64 = 2 << 30;
/// A file that was not loaded for this long is deleted when another is added.
const KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);

type Compiling = Shared<BoxFuture<'static, Result<(), Failure>>>;

pub struct Cache {
    directory: PathBuf,
    compiling: Mutex<BTreeMap<PathBuf, Compiling>>,
    compilers: Semaphore,
    accounts: PerAccount,
}

impl Cache {
    pub fn new(directory: PathBuf) -> Cache {
        let (compilers, accounts) = (Semaphore::new(COMPILERS_MAX), PerAccount::new(1));
        Cache { directory, compiling: Mutex::default(), compilers, accounts }
    }

    /// Creates the directory if it is missing, and returns its absolute path.
    pub fn directory(&self) -> io::Result<PathBuf> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        self.directory.canonicalize()
    }

    /// Returns the compiled file for this digest, and compiles `code` first if the file is missing. Compilation
    /// continues if this future is dropped, so that a later call finds the file.
    pub async fn compiled(
        self: &Arc<Cache>,
        account: &str,
        digest: &str,
        code: impl Future<Output = Result<Vec<u8>, Failure>>,
    ) -> Result<PathBuf, Failure> {
        let name = sha256(format!("{account} {digest}").as_bytes());
        let file = self.directory().map_err(unavailable)?.join(name).with_extension("cwasm");
        let running = lock(&self.compiling).get(&file).cloned();
        match running {
            Some(running) => running.await?,
            None if File::open(&file).and_then(|found| found.set_modified(SystemTime::now())).is_ok() => {}
            None => self.start(account, &file, code.await?).await?,
        }
        Ok(file)
    }

    fn start(self: &Arc<Cache>, account: &str, file: &Path, code: Vec<u8>) -> Compiling {
        let (cache, account, target) = (self.clone(), account.to_string(), file.to_path_buf());
        let compile = async move {
            let result = cache.compile(&account, &target, code).await;
            lock(&cache.compiling).remove(&target);
            result
        };
        let spawn = || tokio::spawn(compile).map(|ended| ended.map_err(unavailable)?).boxed().shared();
        lock(&self.compiling).entry(file.into()).or_insert_with(spawn).clone()
    }

    async fn compile(&self, account: &str, file: &Path, code: Vec<u8>) -> Result<(), Failure> {
        let own = self.accounts.of(account);
        let _own = own.acquire().await;
        let _shared = if account.is_empty() { None } else { Some(self.compilers.acquire().await) };
        let mut command = confine::child(COMPILER).map_err(unavailable)?;
        let mut compiler = command.stderr(Stdio::piped()).spawn().map_err(unavailable)?;
        let mut input = compiler.stdin.take().expect("stdin is piped");
        // If the compiler ends early, its exit status says why.
        let _ = input.write_all(&code).await;
        drop((input, code));
        let output = compiler.wait_with_output().await.map_err(unavailable)?;
        match output.status.code() {
            Some(0) => {}
            Some(1) => {
                let why: String = String::from_utf8_lossy(&output.stderr).trim().chars().take(2000).collect();
                return Err(Failure::Invalid(format!("the WebAssembly does not compile: {why}")));
            }
            _ => {
                let status = output.status;
                return Err(Failure::Limit(format!(
                    "the compiler exceeded its time or memory limit, or crashed ({status})"
                )));
            }
        }
        let file = file.to_path_buf();
        tokio::task::spawn_blocking(move || store(&file, &output.stdout))
            .await
            .map_err(unavailable)?
            .map_err(unavailable)
    }
}

/// Writes a file without syncing it. The checksum detects one that a power loss has damaged.
fn store(file: &Path, artefact: &[u8]) -> io::Result<()> {
    prune(file.parent().unwrap_or(file))?;
    let partial = file.with_extension(format!("{}.partial", std::process::id()));
    let write = || {
        let mut out = File::create(&partial)?;
        out.write_all(artefact)?;
        out.write_all(&crc32fast::hash(artefact).to_le_bytes())?;
        fs::rename(&partial, file)
    };
    write().inspect_err(|_| drop(fs::remove_file(&partial)))
}

/// Deletes the files that are too old, and the oldest ones beyond the size limit.
fn prune(directory: &Path) -> io::Result<()> {
    let is_ours = |path: &Path| path.extension().is_some_and(|ending| ending == "cwasm" || ending == "partial");
    let describe = |entry: fs::DirEntry| {
        let metadata = entry.metadata().ok().filter(|_| is_ours(&entry.path()))?;
        Some((metadata.modified().ok()?.elapsed().unwrap_or_default(), metadata.len(), entry.path()))
    };
    let mut files: Vec<_> = fs::read_dir(directory)?.flatten().filter_map(describe).collect();
    files.sort();
    let mut total = 0;
    for (age, bytes, path) in files {
        total += bytes;
        if age > KEPT_FOR || total > BYTES_MAX {
            let _ = fs::remove_file(path);
        }
    }
    Ok(())
}

fn unavailable(error: impl std::fmt::Display) -> Failure {
    Failure::Unavailable(format!("cannot compile the code: {error}"))
}
