//! Tests the pool's rules by example, and its invariants on seeded workloads.

use super::ledger::{Entry, Id, Ledger};
use super::shares::Usage;
use super::*;
use futures::FutureExt;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;

/// The pool of a node with 512 MiB, in MiB.
const CAPACITY: u64 = 256;

fn fill(pool: &Pool, claim: &Claim, bytes: u64) -> Vec<Reservation> {
    std::iter::from_fn(|| pool.try_take(claim.clone(), bytes)).collect()
}

#[test]
fn computations_wait_for_each_other_and_never_exceed_the_budget() {
    let (memory, allocated) = (WorkMemory::new(100, 0), AtomicU64::new(0));
    assert!(memory.reserve(101).is_none());
    let compute = |bytes| {
        let _reserved = memory.reserve(bytes).unwrap();
        assert!(allocated.fetch_add(bytes, Ordering::SeqCst) + bytes <= 100);
        std::thread::yield_now();
        allocated.fetch_sub(bytes, Ordering::SeqCst);
    };
    std::thread::scope(|scope| {
        for bytes in [100, 60, 50, 30, 1] {
            scope.spawn(move || (0..50).for_each(|_| compute(bytes)));
        }
    });
    assert_eq!(memory.pool.used_bytes(), 0);
}

#[test]
fn an_input_that_does_not_fit_is_refused_at_once() {
    let memory = WorkMemory::new(0, 10);
    let held = memory.hold_input(6).unwrap();
    assert!(memory.hold_input(5).err().unwrap().is(&reasons::OVERLOADED));
    drop(held);
    assert!(memory.hold_input(10).is_ok());
}

#[test]
fn an_account_and_its_installations_leave_room_for_other_accounts() {
    let pool = Pool::new(CAPACITY);
    let kinds = [Kind::Download, Kind::Step, Kind::Background, Kind::Call, Kind::Input, Kind::Computation];
    let _held = kinds.map(|kind| fill(&pool, &Claim::new("a", kind), 1));
    assert!(pool.try_take(Claim::new("a.1", Kind::Computation), 1).is_none());
    assert!(pool.try_take(Claim::new("b", Kind::Call), 10).is_some());
    assert!(pool.try_take(Claim::new("b", Kind::Computation), 30).is_some());
}

#[test]
fn downloads_and_background_work_leave_room_for_calls() {
    for kind in [Kind::Download, Kind::Step, Kind::Background] {
        let pool = Pool::new(CAPACITY);
        let _held = ["a", "b", "c"].map(|account| fill(&pool, &Claim::new(account, kind), 1));
        assert!(fill(&pool, &Claim::new("a", Kind::Call), 1).len() >= 48, "{kind:?}");
    }
}

#[test]
fn small_work_passes_a_large_request_only_while_it_leaves_room_for_it() {
    let (pool, claim) = (Pool::new(CAPACITY), Claim::new("a", Kind::Computation));
    let earlier = pool.try_take(claim.clone(), 100).unwrap();
    let mut large = pin!(pool.take(claim.clone(), 192));
    assert!(large.as_mut().now_or_never().is_none());
    let later = fill(&pool, &claim, 1);
    assert_eq!(later.len(), 32);
    drop(earlier);
    assert!(large.now_or_never().flatten().is_some());
}

#[test]
fn a_request_that_waits_for_a_guest_does_not_hold_back_what_the_guest_calls() {
    let (pool, claim) = (Pool::new(CAPACITY), Claim::new("a", Kind::Computation));
    let _guest = pool.try_take(Claim::new("a", Kind::Call), 90).unwrap();
    let mut large = pin!(pool.take(claim.clone(), 192));
    assert!(large.as_mut().now_or_never().is_none());
    assert!(pool.try_take(claim, 100).is_some());
}

#[test]
fn work_is_in_the_way_only_of_smaller_work_that_would_fit_without_it() {
    let pool = Pool::new(CAPACITY);
    let query = pool.try_take(Claim::new("a", Kind::Computation), 144).unwrap();
    let is_in_the_way_of = |kind, bytes| {
        let mut request = pin!(pool.take(Claim::new("a", kind), bytes));
        assert!(request.as_mut().now_or_never().is_none());
        query.is_in_the_way()
    };
    let _inputs = fill(&pool, &Claim::new("a", Kind::Input), 1);
    assert!(!is_in_the_way_of(Kind::Input, 1) && !is_in_the_way_of(Kind::Computation, 144));
    assert!(is_in_the_way_of(Kind::Computation, 60) && is_in_the_way_of(Kind::Call, 60));
}

#[test]
fn a_withdrawn_request_holds_nothing_back() {
    let pool = Pool::new(CAPACITY);
    let claim = Claim::new("a", Kind::Computation);
    let (_other, growing) = (pool.try_take(claim.clone(), 100).unwrap(), pool.try_take(claim.clone(), 1).unwrap());
    assert!(growing.grow_to(192).now_or_never().is_none());
    assert_eq!((pool.waiting(), growing.bytes()), (0, 1));
    assert!(pool.try_take(claim, 100).is_some());
}

/// Work in the model. It asks for each of its sizes in turn, then calls its child and waits for it, and then ends.
struct Work {
    claim: Claim,
    sizes: Vec<u64>,
    child: Option<Box<Work>>,
    parent: Option<Id>,
}

struct Model {
    random: StdRng,
    ledger: Ledger,
    work: BTreeMap<Id, Work>,
}

impl Model {
    fn new(seed: u64) -> Model {
        Model { random: StdRng::seed_from_u64(seed), ledger: Ledger::new(CAPACITY), work: BTreeMap::new() }
    }

    /// Returns work of which nothing may be refused: its callers leave room for it even if they fill their shares.
    fn ordinary(&mut self, account: &str, depth: u32) -> Work {
        let (kind, sizes) = match self.random.random_range(0..6) {
            0 => (Kind::Input, vec![self.random.random_range(1..4)]),
            1 => (Kind::Computation, vec![self.random.random_range(1..if depth == 0 { 192 } else { 9 })]),
            2 => (Kind::Download, vec![1, 2]),
            _ if depth < 3 => (Kind::Call, vec![5, self.random.random_range(5..8)]),
            _ => (Kind::Computation, vec![1]),
        };
        let claim = Claim::new(account, kind).at_depth(if kind == Kind::Call { depth } else { 0 });
        let child = match kind {
            Kind::Call if self.random.random_bool(0.8) => Some(self.ordinary(account, depth + 1)),
            Kind::Input => Some(leaf(account, Kind::Computation, 8)),
            _ => None,
        };
        Work { claim, sizes, child: child.map(Box::new), parent: None }
    }

    fn start(&mut self, mut work: Work) -> Id {
        let id = self.ledger.open(work.claim.clone());
        self.ledger.want(id, work.sizes.remove(0));
        self.work.insert(id, work);
        self.check();
        id
    }

    /// Lets one piece of work that waits for nothing take its next step. Returns `false` if there is none.
    fn step(&mut self) -> bool {
        let parents: Vec<Id> = self.work.values().filter_map(|work| work.parent).collect();
        let is_ready = |id: &Id| !self.ledger.waiting.contains(id) && !parents.contains(id);
        let ready: Vec<Id> = self.work.keys().copied().filter(is_ready).collect();
        if ready.is_empty() {
            return false;
        }
        let id = ready[self.random.random_range(0..ready.len())];
        let (waiting, work) = (self.ledger.waiting.clone(), self.work.get_mut(&id).unwrap());
        let granted = if !work.sizes.is_empty() {
            self.ledger.want(id, work.sizes.remove(0))
        } else if let Some(child) = work.child.take() {
            self.start(Work { parent: Some(id), ..*child });
            return true;
        } else {
            self.work.remove(&id);
            self.ledger.close(id)
        };
        assert!(waiting.difference(&self.ledger.waiting).all(|id| granted.contains(id)), "a task was not woken");
        self.check();
        true
    }

    fn check(&self) {
        let (mut used, mut accounts) = (Usage::default(), BTreeMap::<_, Usage>::new());
        for (id, entry) in &self.ledger.entries {
            assert_eq!(self.ledger.waiting.contains(id), entry.wanted > entry.held);
            if entry.held > 0 {
                *used.of(entry.claim.kind) += entry.held;
                *accounts.entry(entry.claim.account.clone().unwrap()).or_default().of(entry.claim.kind) += entry.held;
            }
        }
        assert_eq!((&used, &accounts), (&self.ledger.used, &self.ledger.accounts));
        assert!(used.total() <= CAPACITY);
        for (account, usage) in &accounts {
            let is_own_computation =
                |entry: &&Entry| entry.claim.kind == Kind::Computation && entry.claim.account.as_ref() == Some(account);
            let largest = self.ledger.entries.values().filter(is_own_computation).map(|entry| entry.held).max();
            assert!(usage.total() - largest.unwrap_or(0) <= CAPACITY / 8 * 7, "{account} holds {usage:?}");
        }
    }
}

fn leaf(account: &str, kind: Kind, bytes: u64) -> Work {
    Work { claim: Claim::new(account, kind), sizes: vec![bytes], child: None, parent: None }
}

#[test]
fn nested_work_stays_within_the_pool_and_ends_without_any_deadline() {
    for seed in 0..30 {
        let mut model = Model::new(seed);
        let (accounts, steps_per_arrival) = (model.random.random_range(1..=3), model.random.random_range(0..4));
        for _ in 0..120 {
            let account = ["a", "b", "c"][model.random.random_range(0..accounts)];
            let work = model.ordinary(account, 0);
            model.start(work);
            for _ in 0..steps_per_arrival {
                model.step();
            }
        }
        while model.step() {}
        assert!(model.work.is_empty(), "seed {seed}: {} pieces of work are deadlocked", model.work.len());
        assert!(model.ledger.entries.is_empty() && model.ledger.exempt.is_empty(), "seed {seed}");
    }
}

#[test]
fn guests_that_all_outgrow_their_share_finish_in_turn() {
    for seed in 0..10 {
        let mut model = Model::new(seed);
        for _ in 0..40 {
            model.start(Work { sizes: (5..=60).step_by(5).collect(), ..leaf("a", Kind::Call, 0) });
        }
        while model.step() {}
        assert!(model.work.is_empty(), "seed {seed}");
    }
}

#[test]
fn endless_small_work_does_not_starve_a_large_request() {
    for seed in 0..10 {
        let (mut model, mut large) = (Model::new(seed), None);
        for round in 0..3000 {
            while model.work.len() < 40 {
                let account = ["a", "b"][model.random.random_range(0..2)];
                let kind = [Kind::Call, Kind::Download, Kind::Computation][model.random.random_range(0..3)];
                model.start(leaf(account, kind, 5));
            }
            if round == 50 {
                large = Some(model.start(leaf("a", Kind::Computation, 192)));
            }
            assert!(model.step(), "seed {seed}");
            if large.is_some_and(|id| !model.work.contains_key(&id)) {
                break;
            }
        }
        assert!(large.is_some_and(|id| !model.work.contains_key(&id)), "seed {seed}");
    }
}
