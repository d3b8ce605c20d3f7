//! An in-memory disk with injectable faults. A seed determines its behaviour, and it uses no clock or threads.

use super::faults::{Fault, FaultRates, Op, Rule};
use super::inode::{Inode, PAGE};
use super::{CrashMode, Rng};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A handle to an in-memory disk. Clones share the disk. [`MemoryDisk::crash`] invalidates all of them and returns a
/// new handle.
#[derive(Clone, Debug)]
pub struct MemoryDisk {
    state: Arc<Mutex<State>>,
    pub(super) incarnation: u64,
}

#[derive(Clone, Debug)]
pub(super) struct State {
    pub(super) rng: Rng,
    pub(super) incarnation: u64,
    pub(super) stopped: bool,
    pub(super) locked: bool,
    pub(super) inodes: BTreeMap<u64, Inode>,
    pub(super) next_inode: u64,
    pub(super) names: BTreeMap<String, u64>,
    pub(super) durable_names: BTreeMap<String, u64>,
    pub(super) unsynced: Vec<NameChange>,
    pub(super) rules: Vec<Rule>,
    pub(super) fault_rates: FaultRates,
    pub(super) capacity: Option<u64>,
    pub(super) calls: u64,
    pub(super) dies_at: Option<u64>,
    pub(super) delay: Duration,
}

/// A change to the directory that is not durable yet.
#[derive(Clone, Debug)]
pub(super) struct NameChange {
    pub(super) removed: Option<String>,
    pub(super) added: Option<(String, u64)>,
}

impl MemoryDisk {
    pub fn new(seed: u64) -> MemoryDisk {
        let state = State {
            rng: Rng::new(seed),
            incarnation: 0,
            stopped: false,
            locked: false,
            inodes: BTreeMap::new(),
            next_inode: 1,
            names: BTreeMap::new(),
            durable_names: BTreeMap::new(),
            unsynced: Vec::new(),
            rules: Vec::new(),
            fault_rates: FaultRates::default(),
            capacity: None,
            calls: 0,
            dies_at: None,
            delay: Duration::ZERO,
        };
        MemoryDisk { state: Arc::new(Mutex::new(state)), incarnation: 0 }
    }

    /// Returns an independent, unlocked disk with the same content, so that a test can damage one and keep the other.
    pub fn copy(&self) -> MemoryDisk {
        let mut state = self.lock_state().clone();
        state.locked = false;
        MemoryDisk { incarnation: state.incarnation, state: Arc::new(Mutex::new(state)) }
    }

    /// Simulates a crash. `crash_mode` decides which unsynced data survives, and every earlier handle stops working.
    pub fn crash(&self, crash_mode: CrashMode) -> MemoryDisk {
        let mut guard = self.lock_state();
        let state = &mut *guard;
        for inode in state.inodes.values_mut() {
            inode.crash(crash_mode, &mut state.rng);
        }
        // Killing the process neither syncs nor loses the unsynced file names.
        if crash_mode != CrashMode::Kept {
            for change in std::mem::take(&mut state.unsynced) {
                if crash_mode != CrashMode::Lost && state.rng.chance(5_000) {
                    change.apply(&mut state.durable_names);
                }
            }
            state.names = state.durable_names.clone();
        }
        self.restart(guard)
    }

    /// Simulates a crash in which an unsynced page survives only if `keep(file, page)` is true. All file names survive.
    pub fn crash_keeping(&self, keep: impl Fn(&str, u64) -> bool) -> MemoryDisk {
        let mut guard = self.lock_state();
        let state = &mut *guard;
        for (name, inode) in &state.names {
            if let Some(inode) = state.inodes.get_mut(inode) {
                inode.crash_keeping(true, |page| keep(name, page));
            }
        }
        for change in std::mem::take(&mut state.unsynced) {
            change.apply(&mut state.durable_names);
        }
        state.names = state.durable_names.clone();
        self.restart(guard)
    }

    fn restart(&self, mut guard: MutexGuard<'_, State>) -> MemoryDisk {
        let state = &mut *guard;
        state.drop_unlinked_inodes();
        state.incarnation += 1;
        state.locked = false;
        state.stopped = false;
        state.dies_at = None;
        state.rules.clear();
        MemoryDisk { state: self.state.clone(), incarnation: state.incarnation }
    }

    /// The unsynced pages of a file, in order.
    pub fn unsynced_pages(&self, name: &str) -> Vec<u64> {
        let state = self.lock_state();
        state.names.get(name).and_then(|inode| state.inodes.get(inode)).map(Inode::dirty_pages).unwrap_or_default()
    }

    /// Adds a fault that happens once. A crash clears the faults that have not happened yet.
    pub fn plan(&self, rule: Rule) {
        self.lock_state().rules.push(rule);
    }

    pub fn set_fault_rates(&self, fault_rates: FaultRates) {
        self.lock_state().fault_rates = fault_rates;
    }

    /// Limits the total size of all files.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.lock_state().capacity = bytes;
    }

    /// Returns the total size of all files in bytes.
    pub fn used(&self) -> u64 {
        self.lock_state().used()
    }

    /// Returns the number of disk calls so far.
    pub fn calls(&self) -> u64 {
        self.lock_state().calls
    }

    /// Stops the simulated machine during the disk call with this number (see [`MemoryDisk::calls`]). That call may or
    /// may not take effect.
    pub fn die_at(&self, call: u64) {
        self.lock_state().dies_at = Some(call);
    }

    /// Returns the simulated time that operations took since this was last called. The simulation advances its clock by
    /// that much.
    pub fn take_delay(&self) -> Duration {
        std::mem::take(&mut self.lock_state().delay)
    }

    /// Damages a stored file, as a failing medium would. `change` receives all its bytes, and the result is durable at
    /// once.
    pub fn damage(&self, name: &str, change: impl FnOnce(&mut Vec<u8>)) {
        let mut state = self.lock_state();
        let Some(inode) = state.names.get(name).copied() else { panic!("no file {name}") };
        if let Some(inode) = state.inodes.get_mut(&inode) {
            let mut bytes = vec![0; inode.len() as usize];
            if inode.read(&mut bytes, 0).is_ok() {
                change(&mut bytes);
                *inode = Inode::default();
                inode.write(&bytes, 0);
                inode.sync();
            }
        }
    }

    pub fn flip_bit(&self, name: &str, bit: u64) {
        self.damage(name, |bytes| bytes[(bit / 8) as usize] ^= 1 << (bit % 8));
    }

    pub fn zero_page(&self, name: &str, page: u64) {
        self.damage(name, |bytes| bytes[(page * PAGE) as usize..((page + 1) * PAGE) as usize].fill(0));
    }

    /// Durably deletes a stored file, as a failing medium would.
    pub fn lose_file(&self, name: &str) {
        let mut state = self.lock_state();
        state.names.remove(name);
        state.durable_names.remove(name);
        state.drop_unlinked_inodes();
    }

    /// Returns the current content of a file.
    pub fn bytes(&self, name: &str) -> Vec<u8> {
        let state = self.lock_state();
        let Some(inode) = state.names.get(name).and_then(|inode| state.inodes.get(inode)) else { return Vec::new() };
        let mut bytes = vec![0; inode.len() as usize];
        inode.read(&mut bytes, 0).map(|()| bytes).unwrap_or_default()
    }

    pub(super) fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl NameChange {
    pub(super) fn apply(&self, names: &mut BTreeMap<String, u64>) {
        if let Some(removed) = &self.removed {
            names.remove(removed);
        }
        if let Some((name, inode)) = &self.added {
            names.insert(name.clone(), *inode);
        }
    }
}

impl State {
    pub(super) fn used(&self) -> u64 {
        self.names.values().filter_map(|inode| self.inodes.get(inode)).map(Inode::len).sum()
    }

    pub(super) fn next_fault(&mut self, op: Op, name: &str) -> Option<Fault> {
        let fault_rates = self.fault_rates;
        for (at, rule) in self.rules.iter_mut().enumerate() {
            if rule.on == op && name.starts_with(rule.file) {
                if rule.skip == 0 {
                    return Some(self.rules.remove(at).fault);
                }
                rule.skip -= 1;
            }
        }
        match op {
            Op::Read if fault_rates.read_flips > 0 && self.rng.chance(fault_rates.read_flips) => Some(Fault::FlipBit),
            Op::Write if fault_rates.write_fails > 0 && self.rng.chance(fault_rates.write_fails) => Some(Fault::Eio),
            Op::Sync if fault_rates.sync_fails > 0 && self.rng.chance(fault_rates.sync_fails) => Some(Fault::Eio),
            Op::Sync if fault_rates.sync_is_slow > 0 && self.rng.chance(fault_rates.sync_is_slow) => {
                let micros = self.rng.below(fault_rates.slow_max.as_micros() as u64 + 1);
                Some(Fault::Slow(Duration::from_micros(micros)))
            }
            _ => None,
        }
    }

    pub(super) fn drop_unlinked_inodes(&mut self) {
        let named: std::collections::BTreeSet<u64> = self
            .names
            .values()
            .chain(self.durable_names.values())
            .chain(self.unsynced.iter().filter_map(|change| change.added.as_ref().map(|(_, inode)| inode)))
            .copied()
            .collect();
        self.inodes.retain(|inode, _| named.contains(inode));
    }
}
