//! Timers of a shard whose proposals are lost and whose leaders come and go: each fires once, not early, in the entry that takes
//! it away.

use super::ground::{Ground, Proposed, bump, caller, told};
use crate::kit::{self, AlarmRequest};
use crate::shard::Step;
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

impl Ground {
    fn fire(&mut self) -> Vec<Proposed> {
        let steps = self.shard.fire(&self.rows, self.now, None, &mut || [9; 32]).unwrap();
        let proposed = |step| match step {
            Step::Propose { entry, replies, .. } => Proposed { entry, replies },
            Step::Confirm { .. } => panic!("timers have effects"),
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
        let tables = kit::service().tables().into();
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
        View::new(scope, &self.rows).get_or_default(&kit::COUNT).unwrap()
    }
}

#[test]
fn one_fires_when_it_is_due_in_the_entry_that_takes_it_away() {
    let mut ground = Ground::new();
    ground.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    ground.passes(SECOND - Duration::from_nanos(1));
    assert!(!ground.shard.has_due(ground.now) && ground.fire().is_empty());
    ground.passes(Duration::from_nanos(1));
    assert!(ground.shard.has_due(ground.now));
    let mut fired = ground.fire();
    assert_eq!(fired.len(), 1);
    assert!(ground.fire().is_empty(), "while one go is under way there is no other");
    ground.settle(fired.pop().unwrap(), Settled::Applied);
    assert_eq!(ground.counted("a"), 3);
    assert!(!ground.shard.has_due(ground.now) && ground.shard.next_timer().is_none());
    ground.open();
    assert!(ground.shard.next_timer().is_none(), "nothing of it is left");
}

#[test]
fn one_whose_entry_is_lost_fires_under_the_next_leader() {
    let mut ground = Ground::new();
    ground.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    ground.passes(SECOND);
    for how in [Settled::NotRun, Settled::Unknown] {
        let mut fired = ground.fire();
        ground.settle(fired.pop().unwrap(), how);
        assert!(!ground.shard.is_open());
        ground.open();
        assert!(ground.shard.has_due(ground.now));
    }
    ground.fire_all();
    assert_eq!(ground.counted("a"), 3);
}

#[test]
fn a_thousand_due_at_once_fire_in_goes_with_calls_between() {
    let mut ground = Ground::new();
    for n in 0..1000 {
        ground.call(&alarm("a", &format!("{n}"), 1000, 1), caller(&format!("{n}"))).unwrap();
    }
    ground.passes(SECOND);
    let first = ground.fire();
    assert!(!first.is_empty());
    assert!(told::<kit::BumpRequest>(ground.propose(&bump("b", 1), caller("b")).1).is_none());
    ground.shard.close();
    ground.open();
    ground.fire_all();
    assert_eq!(ground.counted("a"), 1000);
}

#[test]
fn one_that_panics_is_parked_and_one_that_refuses_is_gone() {
    let mut ground = Ground::new();
    ground.call(&alarm("a", "boom", 1000, -1), caller("1")).unwrap();
    ground.call(&alarm("a", "deny", 1000, -2), caller("2")).unwrap();
    ground.call(&alarm("a", "fine", 1000, 5), caller("3")).unwrap();
    ground.passes(SECOND);
    ground.fire_all();
    assert_eq!(ground.counted("a"), 5);
    assert!(ground.shard.next_timer().is_none());
    let parked = ground.rows.0.keys().filter(|key| key[0] == 8).count();
    assert_eq!(parked, 1);
}

#[test]
fn on_a_full_disk_they_wait() {
    let mut ground = Ground::new();
    ground.call(&alarm("a", "x", 1000, 3), caller("1")).unwrap();
    ground.passes(SECOND);
    let full = wire::error::reasons::DISK_FULL.refuse("full");
    assert!(ground.shard.fire(&ground.rows, ground.now, Some(&full), &mut || [9; 32]).unwrap().is_empty());
    ground.passes(SECOND);
    ground.fire_all();
    assert_eq!(ground.counted("a"), 3);
}

/// Timers set, replaced and cancelled by commands whose entries may be lost; what fires is what stands.
fn storm(seed: u64) {
    let mut random = SmallRng::seed_from_u64(seed);
    let (mut ground, mut under_way) = (Ground::new(), VecDeque::<Proposed>::new());
    let mut asked = 0;
    for step in 0..300 {
        match random.random_range(0..10) {
            0..4 => {
                let name = format!("{}", random.random_range(0..40_u32));
                let request = alarm("a", &name, random.random_range(0..3000), 1);
                let (command, _answer) = ground.command(&request, caller(&format!("{step}")));
                for step in ground.run([command]) {
                    let Step::Propose { entry, replies, .. } = step else { panic!("it has effects") };
                    under_way.push_back(Proposed { entry, replies });
                }
                asked += 1;
            }
            4..6 => {
                let fired = ground.fire();
                under_way.extend(fired);
            }
            6..8 => {
                if let Some(proposed) = under_way.pop_front() {
                    ground.settle(proposed, Settled::Applied);
                }
            }
            8 => ground.passes(Duration::from_millis(random.random_range(0..500))),
            _ => {
                for proposed in std::mem::take(&mut under_way) {
                    proposed.replies.finish(Settled::NotRun);
                }
                ground.shard.close();
                ground.open();
            }
        }
    }
    under_way.into_iter().for_each(|proposed| ground.settle(proposed, Settled::Applied));
    ground.passes(SECOND * 10);
    ground.fire_all();
    // Counted in the entries that set, replace and fire: nothing waits any more.
    let kit::AlarmsResponse { set, fired, replaced, early } =
        ground.call(&kit::AlarmsRequest { entity: "a".into() }, caller("end")).unwrap();
    assert_eq!((set, early), (fired + replaced, 0), "seed {seed}: of {asked}");
    assert!(set > 10 && fired > 0, "seed {seed}");
    assert!(ground.shard.next_timer().is_none());
}

#[test]
fn whatever_is_lost_each_that_was_set_fires_once_or_is_replaced() {
    let seeds = std::env::var("TIMER_SEEDS").ok().and_then(|said| said.parse().ok()).unwrap_or(200);
    (0..seeds).for_each(storm);
}

/// Nothing else would wake its actor before the next look round.
#[test]
fn the_commit_of_one_that_is_due_already_is_awaited() {
    let mut ground = Ground::new();
    let _plain = ground.propose(&bump("a", 1), caller("1"));
    assert!(!ground.shard.awaits_word());
    let _due = ground.propose(&alarm("a", "x", 0, 3), caller("2"));
    assert!(ground.shard.awaits_word());
}
