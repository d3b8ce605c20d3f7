//! Everything that a seed decides: delays, random bytes and faults.
//!
//! A fault can be injected only at certain *fault points*, such as after each fetch. The run with the first seed has no
//! faults, and counts these points. Every other seed picks a few kinds of fault, and gives each kind a probability at
//! which it occurs about once per run, so that the end of a long test gets as many faults as its start.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// The seed that has no faults.
pub const CALM_SEED: u64 = 1;
/// The most faults in one run. By default, triggers and workflow steps get more attempts than this, so faults alone do
/// not make them give up.
const FAULTS_MAX: u32 = 3;
/// The typical delay of one network hop, in microseconds. Each run picks one of these values.
const HOPS_MICROS: [u64; 3] = [200, 1000, 5000];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A client's call has run, and its reply does not arrive.
    LostReply,
    /// A client loses its connection and retries, while the first attempt still runs.
    EarlyRetry,
    /// A call, a message, a timer or a fetch is held up for seconds, as during an election.
    Delay,
    /// A client's call is held up until a timer is due, which it then races.
    DelayToTimer,
    /// A node dies after a script's call has taken effect.
    CrashAfterCall,
    /// A node dies after a fetch has reached its server.
    CrashAfterFetch,
    /// A node dies between the commands of a service's handler or job.
    CrashInService,
    FetchNotSent,
    FetchNotAnswered,
    /// A server has acted, and does not answer before the fetch's timeout.
    Stall,
    /// The calls that code makes to one service fail for some seconds.
    Outage,
    /// A client disconnects during its call, and repeats it some seconds later.
    CallerLeaves,
    /// Code that is running gets a new version.
    Redeploy,
}

/// The kinds of fault, each with how often seeds pick it.
const WEIGHTS: [(Fault, u32); 13] = [
    (Fault::LostReply, 2),
    (Fault::EarlyRetry, 2),
    (Fault::Delay, 2),
    (Fault::DelayToTimer, 3),
    (Fault::CrashAfterCall, 3),
    (Fault::CrashAfterFetch, 2),
    (Fault::CrashInService, 1),
    (Fault::FetchNotSent, 1),
    (Fault::FetchNotAnswered, 2),
    (Fault::Stall, 2),
    (Fault::Outage, 3),
    (Fault::CallerLeaves, 2),
    (Fault::Redeploy, 1),
];

/// For each kind of fault, how many opportunities to inject it a run has had.
pub type Points = BTreeMap<Fault, u32>;

/// The faults that a test has switched on or off. Faults are on by default.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Switches {
    repeats: Option<bool>,
    interruptions: Option<bool>,
    fetches: Option<bool>,
}

pub struct Chance {
    pub random: StdRng,
    hop_micros: u64,
    rates: BTreeMap<Fault, f64>,
    switches: Switches,
    /// Whether the limits of a node and the faults of `--strict` apply.
    pub is_strict: bool,
    /// Whether the test has changed code itself, which a redeploy could undo.
    has_changed_code: bool,
    pub points: Points,
    /// How many faults have been injected.
    pub faults: u32,
}

impl Chance {
    /// Returns the `Chance` that is used while a project is being loaded. It has no faults and almost no delays.
    pub fn for_loading() -> Chance {
        let (rates, switches, points) = Default::default();
        let (random, is_strict, has_changed_code) = (StdRng::seed_from_u64(0), false, false);
        Chance { random, hop_micros: 0, rates, switches, is_strict, has_changed_code, points, faults: 0 }
    }

    /// Chooses the fault rates of a seed. `calm` counts the fault points that the run with [`CALM_SEED`] passed.
    pub fn new(seed: u64, calm: &Points) -> Chance {
        // This key makes every seed's random bytes differ from those that were used to load the project.
        let mut key = [1; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        let (mut random, mut rates) = (StdRng::from_seed(key), BTreeMap::new());
        let hop_micros = HOPS_MICROS[random.random_range(0..HOPS_MICROS.len())];
        let possible: Vec<_> = WEIGHTS.into_iter().filter(|(fault, _)| calm.contains_key(fault)).collect();
        let kinds = if seed == CALM_SEED { 0 } else { [0, 1, 1, 1, 2, 2, 3][random.random_range(0..7_usize)] };
        for _ in 0..kinds {
            if let Ok((fault, _)) = possible.choose_weighted(&mut random, |(_, weight)| *weight) {
                rates.insert(*fault, (1.5 / f64::from(calm[fault])).min(0.6));
            }
        }
        // Some fault points, such as the fetch that makes a refund, are reached only after another fault or in a
        // different order of events. The fault-free run has not counted them, so they get a fixed rate.
        if kinds > 0 {
            let is_uncounted = |fault: &Fault| !calm.contains_key(fault) && *fault != Fault::Redeploy;
            rates.extend(WEIGHTS.iter().filter(|(fault, _)| is_uncounted(fault)).map(|(fault, _)| (*fault, 0.1)));
        }
        Chance { random, hop_micros, rates, ..Chance::for_loading() }
    }

    pub fn switch(&mut self, new: Switches) {
        let old = &self.switches;
        self.switches = Switches {
            repeats: new.repeats.or(old.repeats),
            interruptions: new.interruptions.or(old.interruptions),
            fetches: new.fetches.or(old.fetches),
        };
    }

    /// Injects no further fault.
    pub fn calm_down(&mut self) {
        self.rates.clear();
    }

    /// Injects no redeploy from now on. In the run with [`CALM_SEED`], this also rules them out for all other seeds.
    pub fn forbid_redeploys(&mut self) {
        self.has_changed_code = true;
        self.points.remove(&Fault::Redeploy);
    }

    pub fn is_on(&self, fault: Fault) -> bool {
        let Switches { repeats, interruptions, fetches } = self.switches;
        let is_on = match fault {
            Fault::Outage | Fault::CallerLeaves | Fault::Redeploy if !self.is_strict => Some(false),
            Fault::Redeploy if self.has_changed_code => Some(false),
            Fault::LostReply | Fault::EarlyRetry | Fault::CallerLeaves => repeats,
            Fault::Delay
            | Fault::DelayToTimer
            | Fault::CrashAfterCall
            | Fault::CrashAfterFetch
            | Fault::CrashInService
            | Fault::Outage
            | Fault::Redeploy => interruptions,
            Fault::FetchNotSent | Fault::FetchNotAnswered | Fault::Stall => fetches,
        };
        is_on != Some(false)
    }

    /// Counts an opportunity to inject `fault`, and returns whether to inject it now.
    pub fn strikes(&mut self, fault: Fault) -> bool {
        if !self.is_on(fault) {
            return false;
        }
        *self.points.entry(fault).or_default() += 1;
        let rate = self.rates.get(&fault).filter(|_| self.faults < FAULTS_MAX);
        let strikes = rate.is_some_and(|rate| self.random.random_bool(*rate));
        self.faults += u32::from(strikes);
        // Several outages could use up the default retries, and several stalls the patience of a client.
        if strikes && matches!(fault, Fault::Outage | Fault::Stall | Fault::Redeploy) {
            self.rates.remove(&fault);
        }
        strikes
    }

    /// Returns the delay of one network hop. Some delays are long enough for another call to start and finish
    /// meanwhile.
    pub fn hop(&mut self) -> Duration {
        let longest = self.hop_micros * if self.random.random_ratio(1, 10) { 10 } else { 1 };
        Duration::from_micros(1 + self.random.random_range(0..=longest))
    }

    /// Returns a random delay of up to about the duration of a call.
    pub fn jitter(&mut self) -> Duration {
        Duration::from_micros(self.random.random_range(0..=self.hop_micros * 10))
    }

    /// Returns after how long a caller leaves, which is between a hop and a few seconds.
    pub fn patience(&mut self) -> Duration {
        self.jitter() * [1, 1, 3, 100][self.random.random_range(0..4_usize)]
    }

    /// Returns the length of a [`Fault::Outage`], or of a caller's absence.
    pub fn outage(&mut self) -> Duration {
        Duration::from_millis(self.random.random_range(2000..5000))
    }

    /// Returns the length of a [`Fault::Delay`].
    pub fn delay(&mut self) -> Duration {
        Duration::from_millis(self.random.random_range(1000..3000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_injected_at_every_fault_point_within_the_limit_unless_switched_off() {
        let calm = Points::from([(Fault::CrashAfterCall, 20)]);
        let struck = |mut chance: Chance| (0..20).filter(|_| chance.strikes(Fault::CrashAfterCall)).collect::<Vec<_>>();
        let runs: Vec<_> = (1..=200).map(|seed| struck(Chance::new(seed, &calm))).collect();
        assert!(runs[0].is_empty() && runs.iter().all(|run| run.len() <= FAULTS_MAX as usize));
        assert!((0..20).all(|point| runs.iter().any(|run| run.contains(&point))));
        for seed in 1..=50 {
            let mut chance = Chance::new(seed, &calm);
            chance.switch(Switches { interruptions: Some(false), ..Switches::default() });
            chance.switch(Switches { fetches: Some(true), ..Switches::default() });
            assert!(struck(chance).is_empty());
        }
    }
}
