//! Snapshots of QuickJS's memory, from which new instances start.
//!
//! Besides the prelude's, there is at most one for each script, taken after its top level. It is kept only if the top
//! level saw neither the time, nor random bytes, nor anything outside its sandbox. If it read the environment variables,
//! the snapshot serves only calls that have the very same ones, with their secrets resolved. A call therefore starts in
//! exactly the state that it would have reached by itself.

use crate::lock;
use lru::LruCache;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use wasmtime::{Memory, Result, Store};

/// QuickJS's stack is at the start of the memory, and holds nothing between calls.
const STACK_END: usize = 1 << 20;
const WASM_PAGE_BYTES: usize = 64 << 10;

/// The content of a memory after its stack. On Linux it is mapped copy-on-write, so a call pays only for the pages that
/// it changes.
pub struct Snapshot {
    /// The size of the whole memory.
    bytes: usize,
    #[cfg(target_os = "linux")]
    content: std::fs::File,
    #[cfg(not(target_os = "linux"))]
    content: Vec<u8>,
}

impl Snapshot {
    pub fn restore<T>(&self, store: &mut Store<T>, memory: Memory) -> Result<()> {
        let missing = (self.bytes - memory.data_size(&*store)) / WASM_PAGE_BYTES;
        memory.grow(&mut *store, missing as u64)?;
        self.fill(&mut memory.data_mut(store)[STACK_END..self.bytes])
    }
}

#[cfg(target_os = "linux")]
impl Snapshot {
    pub fn of(memory: &[u8]) -> Result<Snapshot> {
        let mut content = std::fs::File::from(rustix::fs::memfd_create("snapshot", rustix::fs::MemfdFlags::CLOEXEC)?);
        std::io::Write::write_all(&mut content, &memory[STACK_END..])?;
        Ok(Snapshot { bytes: memory.len(), content })
    }

    fn fill(&self, pages: &mut [u8]) -> Result<()> {
        use rustix::mm::{MapFlags, ProtFlags, mmap};
        let (access, flags) = (ProtFlags::READ | ProtFlags::WRITE, MapFlags::PRIVATE | MapFlags::FIXED);
        // SAFETY: `pages` are whole pages that are borrowed exclusively, and they stay readable and writable, so this has
        // the effect of writing the file into them. The file has their length and never changes. They are part of a
        // mapping that wasmtime makes for one instance and unmaps whole, because it is not configured to pool memories.
        #[allow(unsafe_code)]
        unsafe { mmap(pages.as_mut_ptr().cast(), pages.len(), access, flags, &self.content, 0) }?;
        Ok(())
    }
}

#[cfg(not(target_os = "linux"))]
impl Snapshot {
    pub fn of(memory: &[u8]) -> Result<Snapshot> {
        Ok(Snapshot { bytes: memory.len(), content: memory[STACK_END..].to_vec() })
    }

    fn fill(&self, pages: &mut [u8]) -> Result<()> {
        pages.copy_from_slice(&self.content);
        Ok(())
    }
}

type Env = BTreeMap<String, String>;

/// The snapshots of the scripts that were used most recently.
pub struct TopLevels {
    by_script: Mutex<LruCache<u64, TopLevel>>,
    next_id: AtomicU64,
}

struct TopLevel {
    /// The environment variables, if the top level read them.
    env: Option<Env>,
    snapshot: Arc<Snapshot>,
}

impl Default for TopLevels {
    fn default() -> TopLevels {
        TopLevels { by_script: Mutex::new(LruCache::unbounded()), next_id: AtomicU64::new(0) }
    }
}

impl TopLevels {
    pub const ONE_BYTES_MAX: usize = 32 << 20;
    /// Each snapshot has more than a mebibyte, so this also limits the number of open files.
    const ALL_BYTES_MAX: usize = 256 << 20;

    pub fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    pub fn get(&self, script: u64, env: &Env) -> Option<Arc<Snapshot>> {
        let mut by_script = lock(&self.by_script);
        let found = by_script.get(&script).filter(|found| found.env.as_ref().is_none_or(|read| read == env));
        found.map(|found| found.snapshot.clone())
    }

    pub fn put(&self, script: u64, env: Option<Env>, snapshot: Snapshot) {
        let mut by_script = lock(&self.by_script);
        by_script.put(script, TopLevel { env, snapshot: Arc::new(snapshot) });
        while by_script.iter().map(|(_, kept)| kept.snapshot.bytes).sum::<usize>() > TopLevels::ALL_BYTES_MAX {
            by_script.pop_lru();
        }
    }

    pub fn remove(&self, script: u64) {
        lock(&self.by_script).pop(&script);
    }
}
