//! Checks that each mutant is detected (Raft §10): `cargo test --release -p simulations --features mutants`.
//!
//! A mutant that random faults do not expose has a scripted scenario in `directed`, in `leases` or in the tests of
//! `cluster`.

use crate::consensus::{Kind, Plan, Sabotage, Trace, run};
use cluster::consensus::Mutant;

enum RemovedRule {
    Core(Mutant),
    Driver(Sabotage),
}

/// A mutant, and the kind of run that must detect it. The search tries seeds from 0 upwards.
struct MutantSearch {
    removed_rule: RemovedRule,
    kind: Kind,
    /// The most seeds that the search may take.
    within: u64,
    /// Adjusts the plan to make the bug more likely.
    adjust_plan: fn(Plan) -> Plan,
}

const fn core(mutant: Mutant, kind: Kind, within: u64) -> MutantSearch {
    MutantSearch { removed_rule: RemovedRule::Core(mutant), kind, within, adjust_plan: unchanged }
}

const fn driver(sabotage: Sabotage, kind: Kind, within: u64) -> MutantSearch {
    MutantSearch { removed_rule: RemovedRule::Driver(sabotage), kind, within, adjust_plan: unchanged }
}

fn unchanged(plan: Plan) -> Plan {
    plan
}

/// Makes snapshot installations slow and frequent.
fn slow_installs(plan: Plan) -> Plan {
    Plan { flip_us_max: 3_000_000, window_bytes_max: 3_000, crash_every_ms: 1_500, down_ms_max: 2_000, ..plan }
}

/// Works like `slow_installs` but without readers, so that only a crash can expose the bug.
fn slow_installs_without_reads(plan: Plan) -> Plan {
    Plan { read_every_us: 0, ..slow_installs(plan) }
}

/// Delays the replies to reads, so that they reach replicas that have restarted in the meantime.
fn late_reads(plan: Plan) -> Plan {
    Plan {
        read_every_us: 5_000,
        late_us_max: 1_500_000,
        late_pm: 150,
        crash_every_ms: 500,
        down_ms_max: 200,
        pause_every_ms: 0,
        cut_every_ms: 0,
        ..plan
    }
}

/// Changes the membership constantly, and crashes nodes before their state reflects a change.
fn quick_changes(plan: Plan) -> Plan {
    Plan { change_every_ms: 150, apply_us_max: 60_000, crash_every_ms: 300, down_ms_max: 1_500, ..plan }
}

const HUNTS: &[MutantSearch] = &[
    core(Mutant::AckBeforeSync, Kind::Three, 150),
    core(Mutant::MessagesBeforeSync, Kind::Three, 150),
    core(Mutant::EmptyShortcut, Kind::Three, 300),
    MutantSearch { adjust_plan: slow_installs, ..core(Mutant::TickInstalling, Kind::Three, 300) },
    core(Mutant::NoSnapshotDeadline, Kind::Three, 750),
    core(Mutant::PurgeToApplied, Kind::Three, 300),
    core(Mutant::BatchAppend, Kind::Three, 150),
    core(Mutant::NonVoterLeads, Kind::Membership, 150),
    MutantSearch { adjust_plan: late_reads, ..core(Mutant::RepeatedContexts, Kind::Three, 5000) },
    core(Mutant::JoinRound, Kind::Three, 300),
    core(Mutant::LeaseTooLong, Kind::Leases, 1500),
    MutantSearch { adjust_plan: quick_changes, ..driver(Sabotage::ForgetCommit, Kind::Membership, 3000) },
    driver(Sabotage::ReuseIds, Kind::Three, 100),
    MutantSearch { adjust_plan: quick_changes, ..driver(Sabotage::NewerConf, Kind::Membership, 1500) },
    driver(Sabotage::StaleTail, Kind::Three, 750),
    driver(Sabotage::StopRemoved, Kind::Growth, 750),
    MutantSearch { adjust_plan: slow_installs_without_reads, ..driver(Sabotage::ResetBeforeFlip, Kind::Three, 300) },
];

impl MutantSearch {
    fn name(&self) -> String {
        match self.removed_rule {
            RemovedRule::Core(mutant) => format!("{mutant:?}"),
            RemovedRule::Driver(sabotage) => format!("{sabotage:?}"),
        }
    }

    fn plan(&self, seed: u64) -> Plan {
        (self.adjust_plan)(Plan::of_kind(seed, self.kind))
    }

    fn mutated_plan(&self, seed: u64) -> Plan {
        match self.removed_rule {
            RemovedRule::Core(mutant) => self.plan(seed).with_mutant(mutant),
            RemovedRule::Driver(sabotage) => self.plan(seed).with_sabotage(sabotage),
        }
    }

    /// Returns how many seeds detect the mutant, and the first such seed with its violation. Unless `all_seeds` is
    /// set, it stops at the first.
    fn search(&self, all_seeds: bool) -> (u64, Option<(u64, String)>) {
        let mut first = None;
        let mut found = 0;
        for seed in 0..self.within {
            if let Err(why) = run(self.mutated_plan(seed), Trace::default()) {
                found += 1;
                first.get_or_insert((seed, why));
                if !all_seeds {
                    break;
                }
            }
        }
        (found, first)
    }
}

/// Runs `run` without printing panics, because here a panic in the core is an expected finding.
fn quietly<T>(run: impl FnOnce() -> T) -> T {
    let hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| {}));
    let out = run();
    std::panic::set_hook(hook);
    out
}

#[test]
fn hunt_detects_every_mutant() {
    let missed = quietly(|| {
        let mut missed = Vec::new();
        for hunt in HUNTS {
            match hunt.search(false).1 {
                Some((seed, why)) => {
                    let why: String = why.chars().take(100).collect();
                    println!("{:20} {:?}: found by seed {seed}: {why}", hunt.name(), hunt.kind);
                    // The same seed must pass without the mutant, which proves that the mutant caused the failure.
                    if let Err(why) = run(hunt.plan(seed), Trace::default()) {
                        missed.push(format!("{}: seed {seed} also fails without the mutant: {why}", hunt.name()));
                    }
                }
                None => missed.push(format!("{} in {} seeds", hunt.name(), hunt.within)),
            }
        }
        missed
    });
    assert!(missed.is_empty(), "these mutants were not detected: {missed:?}");
}

/// Counts how many seeds detect each mutant, for the table in Raft §10. It runs only with `COUNT_MUTANTS=1`, and takes
/// several minutes.
#[test]
fn hunt_counts_the_seeds_that_detect_each_mutant() {
    if std::env::var_os("COUNT_MUTANTS").is_none() {
        return;
    }
    quietly(|| {
        for hunt in HUNTS {
            let (found, first) = hunt.search(true);
            let first = first.map(|(seed, _)| seed);
            println!("{:20} {:?}: {found} of {}, first at {first:?}", hunt.name(), hunt.kind, hunt.within);
        }
    });
}
