//! Seeded tests of idempotency records across expiry, and moves to other accounts and clusters (P5, P12).

use super::fixture::{HOUR, Proposed, TestShard, caller, reply_of};
use crate::call_id::routing_entity;
use crate::shard::portable::Records;
use crate::shard::{Shard, Step};
use crate::test_service::{self, Made, MakeRequest, WhisperRequest};
use cluster::group::Settled;
use rand::{Rng, SeedableRng, rngs::StdRng};
use sdk::runtime::seal::Seal;
use sdk::runtime::{Op, keys};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use wire::ids::GroupId;

/// An account in a cluster.
struct Site {
    fixture: TestShard,
    account: String,
    key: [u8; 32],
}

impl Site {
    fn new(random: &mut StdRng) -> Site {
        let (mut fixture, key) = (TestShard::new(), random.random());
        fixture.shard =
            Shard::new(Arc::new(test_service::service()), GroupId(1), cluster::layout::Layout::of(4), key, "".into());
        fixture.open();
        Site { fixture, account: format!("account-{}", random.random::<u8>()), key }
    }

    /// Makes a sensitive call, or one that creates an entity. Returns the reply, and whether the call ran.
    fn call(&mut self, id: &str, is_sensitive: bool, random: &mut StdRng) -> (Made, bool) {
        let Site { fixture, account, key } = self;
        let (command, answer) = if is_sensitive {
            fixture.command_of(account, &WhisperRequest { entity: "e".into(), ttl_ms: 1 << 30 }, caller(id))
        } else {
            let entity = routing_entity(account, &wire::Endpoint::of::<MakeRequest>(), &caller(id), key).unwrap();
            let (mut command, answer) = fixture.command_of(account, &MakeRequest { entity }, caller(id));
            command.body = wire::endpoint::encode(&MakeRequest::default()).unwrap().into();
            (command, answer)
        };
        let routed = command.entity.clone();
        let step = fixture.shard.run([command], vec![], &fixture.rows, fixture.now, &mut || random.random()).pop();
        let has_run = matches!(step, Some(Step::Propose { .. }));
        match step.expect("the call has a reply") {
            Step::Propose { entry, replies, .. } => fixture.settle(Proposed { entry, replies }, Settled::Applied),
            Step::Confirm { replies, .. } => replies.finish(Settled::Applied),
        }
        let made = reply_of::<MakeRequest>(answer).unwrap().unwrap();
        let owner = |entity: &str| wire::slot::owner(4, account, "kit", entity);
        assert!(is_sensitive || !has_run || owner(&made.entity) == owner(&routed), "the entity is in another group");
        (made, has_run)
    }

    fn move_records(&self, to: &mut Site) {
        let (service, seal) = (test_service::service(), Seal::new(&[1; 32]));
        let (old, new) =
            (Records::new(&service, &self.account, &self.key), Records::new(&service, &to.account, &to.key));
        let shows_secret = |bytes: &[u8]| bytes.windows(10).any(|part| part == b"the secret");
        to.fixture.now.time = self.fixture.now.time;
        for (key, value) in self.fixture.rows.0.iter().filter(|(key, _)| keys::once_id(key).is_some()) {
            let Some(row) = old.export(key, value.clone(), &seal, self.fixture.now.time).unwrap() else { continue };
            for op in new.import(&row, &seal).unwrap() {
                let Op::Put { key, value } = op else { panic!("an import deletes nothing") };
                assert!(!shows_secret(&row.content.0) && !shows_secret(&value));
                to.fixture.rows.0.insert(key, value);
            }
        }
    }
}

#[test]
fn p12_a_request_id_is_replayed_wherever_it_moves_and_creates_a_new_entity_once_it_has_expired() {
    for seed in 0..50 {
        let random = &mut StdRng::seed_from_u64(seed);
        let mut site = Site::new(random);
        let (mut hour, mut first_replies, mut entities) = (0, BTreeMap::<_, (u32, Made)>::new(), BTreeSet::new());
        for _ in 0..80 {
            let hours: u32 = random.random_range(0..6);
            site.fixture.passes(HOUR * hours);
            hour += hours;
            if random.random_bool(0.2) {
                let mut next = Site::new(random);
                site.move_records(&mut next);
                site = next;
            }
            let (id, is_sensitive) = (random.random_range(0..3_u8), random.random());
            let (made, has_run) = site.call(&id.to_string(), is_sensitive, random);
            match first_replies.get(&(id, is_sensitive)).filter(|(at, _)| hour < at + 24) {
                Some((_, first)) => assert_eq!((&made, has_run), (first, false), "seed {seed}"),
                None => {
                    assert!(
                        has_run && made.created && (is_sensitive || entities.insert(made.entity.clone())),
                        "seed {seed}"
                    );
                    first_replies.insert((id, is_sensitive), (hour, made));
                }
            }
        }
    }
}
