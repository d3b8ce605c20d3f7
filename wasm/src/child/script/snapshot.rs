//! Snapshots of QuickJS's memory, from which new instances start.
//!
//! Besides the prelude's snapshot, there is at most one for each script, taken after the script's top-level code has
//! run. It is kept only if that code did not read the time, random bytes or anything outside its sandbox. If the code
//! read the environment variables, the snapshot serves only calls whose variables are identical once their secrets are
//! resolved. A call therefore starts in exactly the state that it would have reached without the snapshot.

use crate::child::page_map::{self, PAGE_BYTES};
use crate::lock;
use lru::LruCache;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use wasmtime::{Memory, Result, Store, ensure};

/// QuickJS's stack is at the start of the memory, and holds nothing between calls.
pub const STACK_END: usize = 1 << 20;
const WASM_PAGE_BYTES: usize = 64 << 10;
/// A memory that has grown by more than this is not reused, because all of it counts as used by the next call.
const GROWTH_BYTES_MAX: usize = 8 << 20;
/// Nor is one whose last call has left this many of the added pages unused, and more than it has changed.
const UNUSED_PAGES_MAX: usize = 256;
static ZEROS: [u8; PAGE_BYTES] = [0; PAGE_BYTES];

/// A copy of an instance's memory, without the stack at its start.
pub struct Snapshot {
    content: Vec<u8>,
    /// The same bytes in a file, after a hole for the stack. It is mapped copy-on-write, so a new instance pays only for
    /// the pages that it changes.
    #[cfg(target_os = "linux")]
    file: std::fs::File,
}

impl Snapshot {
    pub fn of(memory: &[u8]) -> Result<Snapshot> {
        ensure!(memory.len() > STACK_END && memory.len().is_multiple_of(WASM_PAGE_BYTES), "not a whole memory");
        let content = memory[STACK_END..].to_vec();
        Ok(Snapshot {
            #[cfg(target_os = "linux")]
            file: {
                let file = std::fs::File::from(rustix::fs::memfd_create("snapshot", rustix::fs::MemfdFlags::CLOEXEC)?);
                std::os::unix::fs::FileExt::write_all_at(&file, &content, STACK_END as u64)?;
                file
            },
            content,
        })
    }

    /// Returns the size of the whole memory.
    pub fn bytes(&self) -> usize {
        STACK_END + self.content.len()
    }

    /// Restores this snapshot into the memory of a new instance.
    pub fn restore<T>(&self, store: &mut Store<T>, memory: Memory) -> Result<()> {
        let missing = (self.bytes() - memory.data_size(&*store)) / WASM_PAGE_BYTES;
        memory.grow(&mut *store, missing as u64)?;
        self.fill(&mut memory.data_mut(store)[..self.bytes()])
    }

    /// Returns the page at an address. The stack and whatever a call has added to the memory begin as zeros.
    fn page(&self, at: usize) -> &[u8] {
        at.checked_sub(STACK_END).and_then(|at| self.content.get(at..at + PAGE_BYTES)).unwrap_or(&ZEROS)
    }

    /// Returns the addresses of the mapped pages of which a memory may have its own copy. Only a page fault makes such
    /// a copy. That is not so for added pages, which the kernel may merge into a huge page at any time.
    pub fn copied(&self, memory: &[u8]) -> Vec<usize> {
        written(memory, 0..self.bytes()).collect()
    }

    /// Undoes every change to a memory that was restored from this snapshot, given its [`Snapshot::copied`] pages.
    /// Returns how many of its bytes are not shared with the snapshot, or `None` if it must not be used again.
    pub fn reset(&self, memory: &mut [u8], copied: &[usize]) -> Option<u64> {
        if memory.len() > self.bytes() + GROWTH_BYTES_MAX {
            return None;
        }
        let (mut own_bytes, mut changed, mut unused) = (0, 0, 0);
        for at in copied.iter().copied().chain(written(memory, self.bytes()..memory.len())) {
            let (page, original) = (&mut memory[at..at + PAGE_BYTES], self.page(at));
            own_bytes += PAGE_BYTES as u64;
            if *page != *original {
                page.copy_from_slice(original);
                changed += 1;
            } else if at >= self.bytes() {
                unused += 1;
            }
        }
        (unused <= UNUSED_PAGES_MAX.max(changed)).then_some(own_bytes)
    }

    /// Returns what has changed in a memory that was restored from this snapshot.
    pub fn changes(&self, memory: &[u8]) -> Changes {
        let pages = written(memory, STACK_END..memory.len()).map(|at| (at, &memory[at..at + PAGE_BYTES]));
        let changed = pages.filter(|&(at, page)| page != self.page(at));
        Changes { memory_bytes: memory.len(), pages: changed.map(|(at, page)| (at, page.to_vec())).collect() }
    }

    #[cfg(target_os = "linux")]
    fn fill(&self, pages: &mut [u8]) -> Result<()> {
        use rustix::mm::{MapFlags, ProtFlags, mmap};
        let (access, flags) = (ProtFlags::READ | ProtFlags::WRITE, MapFlags::PRIVATE | MapFlags::FIXED);
        // SAFETY: `pages` are whole pages that are borrowed exclusively, and they stay readable and writable, so this has
        // the effect of writing the file into them. The file has their length and never changes. They are part of a
        // mapping that wasmtime makes for one instance and unmaps whole, because it is not configured to pool memories.
        #[allow(unsafe_code)]
        unsafe { mmap(pages.as_mut_ptr().cast(), pages.len(), access, flags, &self.file, 0) }?;
        Ok(())
    }

    #[cfg(not(target_os = "linux"))]
    fn fill(&self, pages: &mut [u8]) -> Result<()> {
        pages[STACK_END..].copy_from_slice(&self.content);
        Ok(())
    }
}

/// Returns the addresses of the pages that may have been written to. Comparing every page would take longer than a
/// short call, and would empty the processor's caches.
fn written(memory: &[u8], Range { start, end }: Range<usize>) -> impl Iterator<Item = usize> + use<> {
    let pages = page_map::unwritten(&memory[start..end]).into_iter().enumerate();
    pages.filter(|(_, is_unwritten)| !is_unwritten).map(move |(number, _)| start + number * PAGE_BYTES)
}

/// The pages in which a memory differs from its snapshot, with their addresses.
pub struct Changes {
    memory_bytes: usize,
    pages: Vec<(usize, Vec<u8>)>,
}

impl Changes {
    pub fn bytes(&self) -> usize {
        self.pages.len() * PAGE_BYTES
    }

    /// Repeats the changes in a memory that is in the state of the same snapshot.
    pub fn apply<T>(&self, store: &mut Store<T>, memory: Memory) -> Result<()> {
        let missing = self.memory_bytes.saturating_sub(memory.data_size(&*store)) / WASM_PAGE_BYTES;
        memory.grow(&mut *store, missing as u64)?;
        let bytes = memory.data_mut(store);
        for (at, page) in &self.pages {
            bytes[*at..at + PAGE_BYTES].copy_from_slice(page);
        }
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
    /// The environment variables, if the script's top-level code read them.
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
    /// The maximum total size of the snapshots. Each is also stored in a file, which doubles the space used. A snapshot
    /// has several mebibytes, so this also limits the number of open files.
    const ALL_BYTES_MAX: usize = 192 << 20;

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
        while by_script.iter().map(|(_, kept)| kept.snapshot.bytes()).sum::<usize>() > TopLevels::ALL_BYTES_MAX {
            by_script.pop_lru();
        }
    }

    pub fn remove(&self, script: u64) {
        lock(&self.by_script).pop(&script);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reset(snapshot: &Snapshot, memory: &mut [u8]) -> Option<u64> {
        let copied = snapshot.copied(memory);
        snapshot.reset(memory, &copied)
    }

    #[test]
    fn a_reset_undoes_every_change_to_the_memory() {
        let mut memory = [vec![0; STACK_END], vec![7; WASM_PAGE_BYTES]].concat();
        let (snapshot, original) = (Snapshot::of(&memory).unwrap(), memory.clone());
        for at in [0, STACK_END - 1, STACK_END, original.len() - 1] {
            memory[at] = 9;
        }
        assert!(reset(&snapshot, &mut memory).is_some() && memory == original);
        memory.resize(original.len() + GROWTH_BYTES_MAX, 9);
        assert!(reset(&snapshot, &mut memory).is_some() && memory == [original, vec![0; GROWTH_BYTES_MAX]].concat());
        assert_eq!(reset(&snapshot, &mut memory), None, "the last call did not need the added pages");
        memory.extend([0; WASM_PAGE_BYTES]);
        memory.fill(9);
        assert_eq!(reset(&snapshot, &mut memory), None, "the memory has grown too much");
    }

    #[test]
    fn a_reset_finds_the_pages_that_each_call_wrote_to_a_mapped_snapshot() {
        page_map::open();
        let original = [vec![0; STACK_END], vec![7; WASM_PAGE_BYTES]].concat();
        let (snapshot, mut store) = (Snapshot::of(&original).unwrap(), Store::<()>::default());
        let memory = Memory::new(&mut store, wasmtime::MemoryType::new(0, None)).unwrap();
        snapshot.restore(&mut store, memory).unwrap();
        let memory = memory.data_mut(&mut store);
        for pages in [[0, 3], [3, 15], [1, 2]] {
            pages.iter().for_each(|page| memory[STACK_END + page * PAGE_BYTES + 5] = 9);
            memory[pages[1] * PAGE_BYTES] = 9;
            assert!(reset(&snapshot, memory).is_some() && *memory == *original);
        }
        let unwritten = page_map::unwritten(&memory[STACK_END..]);
        assert!([0, 1, 2, 3, 15].iter().all(|&page| !unwritten[page]), "{unwritten:?}");
    }
}
