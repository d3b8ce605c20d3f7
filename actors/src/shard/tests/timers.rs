//! Tests of timers while proposals are lost and leaders change. Each timer fires once, never early, and in the entry
//! that deletes it.

use super::fixture::{Proposed, TestShard, bump, caller, reply_of};
use crate::holds::{Hold, Holds};
use crate::shard::Step;
use crate::test_service::{self, AlarmRequest};
use cluster::group::Settled;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use sdk::{Read, View};
use std::collections::VecDeque;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn alarm(entity: &str, name: &str, ms: u64, by: i64) -> AlarmRequest {
    AlarmRequest { entity: entity.into(), name: name.into(), ms, by }
}

impl TestShard {
    fn fire(&mut self) -> Vec<Proposed> {
        self.fire_with(Hold::Nothing)
    }

    /// Fires one round while the account `alice` has this hold.
    fn fire_with(&mut self, hold: Hold) -> Vec<Proposed> {
        let holds = Holds::new(move |account, _| if account == "alice" { hold } else { Hold::Nothing });
        let steps = self.shard.fire_unless_held(&self.rows, self.now, None, &holds, &mut || [9; 32]).unwrap();
        let proposed = |step| match step {
            Step::Propose { entry, replies, .. } => Proposed { entry, replies },
            Step::Confirm { .. } => panic!("firing a timer must produce a proposal"),
        };
        steps.into_iter().map(proposed).collect()
    }

    fn fire_all(&mut self) {
        loop {
            let proposed = self.fire();
            if proposed.is_empty() {
                return;
            }
            proposed.into_iter().for_each(|proposed| self.settle(proposed, Settled::Applied));
        }
    }

    fn counted(&self, entity: &str) -> i64 {
        let tables = test_service::service().tables().into();
        let (account, caller, now) = ("alice".into(), "alice".into(), self.now.time);
        let entity = entity.into();
        let scope = sdk::runtime::Scope {
            account,
            caller,
            service: "kit",
            entity,
            now,
            public_url: "".into(),
            key: [3; 32],
            tables,
        };
        View::new(scope, &self.rows).get_or_default(&test_service::COUNT).unwrap()
    }
}

#[test]
fn a_due_timer_fires_in_the_entry_that_deletes_it() {
    let mut fixture = TestShard::new();
    fixture.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    fixture.passes(SECOND - Duration::from_nanos(1));
    assert!(!fixture.shard.has_due(fixture.now) && fixture.fire().is_empty());
    fixture.passes(Duration::from_nanos(1));
    assert!(fixture.shard.has_due(fixture.now));
    let mut fired = fixture.fire();
    assert_eq!(fired.len(), 1);
    assert!(fixture.fire().is_empty(), "no timer may fire while the previous round is uncommitted");
    fixture.settle(fired.pop().unwrap(), Settled::Applied);
    assert_eq!(fixture.counted("a"), 3);
    assert!(!fixture.shard.has_due(fixture.now) && fixture.shard.next_timer().is_none());
    fixture.open();
    assert!(fixture.shard.next_timer().is_none(), "the fired timer must be gone after reopening");
}

#[test]
fn a_timer_whose_entry_is_lost_fires_under_the_next_leader() {
    let mut fixture = TestShard::new();
    fixture.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    fixture.passes(SECOND);
    for how in [Settled::NotRun, Settled::Unknown] {
        let mut fired = fixture.fire();
        fixture.settle(fired.pop().unwrap(), how);
        assert!(!fixture.shard.is_open());
        fixture.open();
        assert!(fixture.shard.has_due(fixture.now));
    }
    fixture.fire_all();
    assert_eq!(fixture.counted("a"), 3);
}

#[test]
fn a_thousand_timers_due_at_once_fire_in_rounds_with_calls_in_between() {
    let mut fixture = TestShard::new();
    for n in 0..1000 {
        fixture.call(&alarm("a", &format!("{n}"), 1000, 1), caller(&format!("{n}"))).unwrap();
    }
    fixture.passes(SECOND);
    let first = fixture.fire();
    assert!(!first.is_empty());
    assert!(reply_of::<test_service::BumpRequest>(fixture.propose(&bump("b", 1), caller("b")).1).is_none());
    fixture.shard.close();
    fixture.open();
    fixture.fire_all();
    assert_eq!(fixture.counted("a"), 1000);
}

#[test]
fn a_timer_that_panics_is_parked_and_one_that_returns_an_error_is_deleted() {
    let mut fixture = TestShard::new();
    fixture.call(&alarm("a", "boom", 1000, -1), caller("1")).unwrap();
    fixture.call(&alarm("a", "deny", 1000, -2), caller("2")).unwrap();
    fixture.call(&alarm("a", "fine", 1000, 5), caller("3")).unwrap();
    fixture.passes(SECOND);
    fixture.fire_all();
    assert_eq!(fixture.counted("a"), 5);
    assert!(fixture.shard.next_timer().is_none());
    let parked = fixture.rows.0.keys().filter(|key| key[0] == 8).count();
    assert_eq!(parked, 1);
}

#[test]
fn timers_wait_while_the_disk_is_full() {
    let mut fixture = TestShard::new();
    fixture.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    fixture.passes(SECOND);
    let full = wire::error::reasons::DISK_FULL.refuse("full");
    assert!(fixture.shard.fire(&fixture.rows, fixture.now, Some(&full), &mut || [9; 32]).unwrap().is_empty());
    fixture.passes(SECOND);
    fixture.fire_all();
    assert_eq!(fixture.counted("a"), 3);
}

#[test]
fn held_timers_write_nothing_survive_a_new_leader_and_do_not_block_other_accounts() {
    let mut fixture = TestShard::new();
    let hold = Hold::AllButFreeing;
    // These are more timers than one round examines, and all are due at the same time.
    for n in 0..5000 {
        fixture.call(&alarm("a", &format!("{n}"), 1000, 1), caller(&format!("{n}"))).unwrap();
    }
    for id in ["first leader", "second leader"] {
        let (command, _answer) = fixture.command_of("bob", &alarm("a", "x", 2000, 1), caller(id));
        let Some(Step::Propose { entry, replies, .. }) = fixture.run([command]).pop() else { panic!("no proposal") };
        fixture.settle(Proposed { entry, replies }, Settled::Applied);
        fixture.passes(2 * SECOND);
        assert!(fixture.fire_with(hold).is_empty());
        fixture.passes(Duration::from_millis(1));
        let fired = fixture.fire_with(hold).pop().expect("the other account's timer must fire");
        fixture.settle(fired, Settled::Applied);
        fixture.passes(3600 * SECOND);
        assert!(fixture.fire_with(hold).is_empty() && fixture.counted("a") == 0);
        if id == "first leader" {
            fixture.open();
        }
    }
    fixture.passes(SECOND / 2);
    fixture.fire_all();
    assert_eq!((fixture.counted("a"), fixture.shard.next_timer()), (5000, None));
}

#[test]
fn a_round_may_end_between_two_timers_of_which_one_name_starts_with_the_other() {
    let mut fixture = TestShard::new();
    for n in 1..=300 {
        fixture.call(&alarm("a", &"x".repeat(n), 1000, 1), caller(&format!("{n}"))).unwrap();
    }
    fixture.passes(SECOND);
    fixture.fire_all();
    assert_eq!(fixture.counted("a"), 300);
}

/// Sets, replaces and cancels timers at random, with commands whose entries may be lost. Exactly the timers that remain
/// set must fire. The account's hold changes at random between those in `holds`.
fn storm(seed: u64, holds: &[Hold]) {
    let mut random = SmallRng::seed_from_u64(seed);
    let (mut fixture, mut in_flight) = (TestShard::new(), VecDeque::<Proposed>::new());
    let mut requested = 0;
    let mut hold = Hold::Nothing;
    for step in 0..300 {
        if !holds.is_empty() && random.random_ratio(1, 15) {
            hold = holds[random.random_range(0..holds.len())];
        }
        match random.random_range(0..10) {
            0..4 => {
                let name = format!("{}", random.random_range(0..40_u32));
                let request = alarm("a", &name, random.random_range(0..3000), 1);
                let (command, _answer) = fixture.command(&request, caller(&format!("{step}")));
                for step in fixture.run([command]) {
                    let Step::Propose { entry, replies, .. } = step else { panic!("expected a proposal") };
                    in_flight.push_back(Proposed { entry, replies });
                }
                requested += 1;
            }
            4..6 => {
                let fired = fixture.fire_with(hold);
                assert!(fired.is_empty() || hold == Hold::Nothing, "seed {seed}");
                in_flight.extend(fired);
            }
            6..8 => {
                if let Some(proposed) = in_flight.pop_front() {
                    fixture.settle(proposed, Settled::Applied);
                }
            }
            8 => fixture.passes(Duration::from_millis(random.random_range(0..500))),
            _ => {
                for proposed in std::mem::take(&mut in_flight) {
                    proposed.replies.finish(Settled::NotRun);
                }
                fixture.shard.close();
                fixture.open();
            }
        }
    }
    in_flight.into_iter().for_each(|proposed| fixture.settle(proposed, Settled::Applied));
    fixture.passes(SECOND * 10);
    fixture.fire_all();
    // The counters are updated in the entries that set, replace and fire timers. They must show that no timer is still
    // pending.
    let test_service::AlarmsResponse { set, fired, replaced, early } =
        fixture.call(&test_service::AlarmsRequest { entity: "a".into() }, caller("end")).unwrap();
    assert_eq!((set, early), (fired + replaced, 0), "seed {seed}: {requested} timers were requested");
    assert!(set > 10 && fired > 0, "seed {seed}");
    assert!(fixture.shard.next_timer().is_none());
}

#[test]
fn every_timer_fires_once_or_is_replaced_even_if_entries_are_lost() {
    let seeds = std::env::var("TIMER_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(50);
    for seed in 0..seeds {
        storm(seed, &[]);
        storm(seed, &[Hold::Nothing, Hold::Nothing, Hold::AllButFreeing, Hold::All, Hold::Undecided]);
    }
}

/// If the shard did not wait for the commit, nothing would wake its actor before the next tick.
#[test]
fn the_shard_awaits_the_commit_of_a_timer_that_is_already_due() {
    let mut fixture = TestShard::new();
    let _plain = fixture.propose(&bump("a", 1), caller("1"));
    assert!(!fixture.shard.awaits_event());
    let _due = fixture.propose(&alarm("a", "x", 0, 3), caller("2"));
    assert!(fixture.shard.awaits_event());
}
