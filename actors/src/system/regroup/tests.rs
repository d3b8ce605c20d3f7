//! Rows that four groups wrote are moved to three groups and then to seven.

use super::offline::{Groups, read, regroup, write};
use crate::clock::grace::STEP;
use crate::shard::tests::fixture::{Proposed, TestShard, bump, caller, session};
use crate::shard::{Command, ParkedFilter, ScanLimit, Shard, Step, find_parked};
use crate::test_service::{self, AlarmRequest, FadeRequest, GiveRequest, PassRequest};
use cluster::group::Settled;
use cluster::layout::Layout;
use cluster::meta::{DataKey, Meta, NodeRow, Services};
use cluster::runtime::{Mark, mark, put_mark};
use cluster::topology::Topology;
use sdk::Request;
use sdk::runtime::{Order, keys};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::replica::{ReplicaState, ReplicaStore};
use storage::state::{Engine, Memory};
use wire::ids::{GroupId, Incarnation, NodeId, ReplicaId, Term};
use wire::rpc::RequestId;
use wire::slot::{SLOTS, owner};

fn groups(count: u16) -> Groups {
    let engine: Arc<dyn Engine> = Arc::new(Memory::new());
    let store = |n| ReplicaStore::bootstrap(engine.clone(), ReplicaId(n), ReplicaState::default()).unwrap();
    (1..=u64::from(count)).map(|n| (GroupId(n), store(n))).collect()
}

fn moved(old: &Groups, count: u16, services: &[sdk::Service]) -> sdk::Result<Groups> {
    let (node, text, formats) = (NodeId(1), String::new, wire::Formats::KNOWN);
    let (listen, http, version, zone, incarnation) = (text(), text(), text(), text(), Incarnation(1));
    let row = NodeRow { node, incarnation, listen, http, version, zone, weight: 1, services: Services::All, formats };
    let meta = Meta::founding(row, Topology::founded(node, old.len() as u16), DataKey::Plain([3; 32]));
    let new = groups(count);
    regroup(old, &new, &meta, [3; 32], services).map(|()| new)
}

/// Four groups in which commands run, but whose messages stay in the outboxes.
struct Source(Vec<TestShard>);

impl Source {
    fn new() -> Source {
        Source((1..=4).map(TestShard::in_group).collect())
    }

    fn run<R: Request>(&mut self, request: R, id: RequestId) {
        let wire::Key::Entity(entity) = request.key() else { panic!("no key") };
        let shard = &mut self.0[owner(4, "alice", "kit", &entity).0 as usize - 1];
        let (command, _answer) = shard.command(&request, id);
        // A saga's number is derived from the random seed, so each entity needs a different seed.
        let mut seed = [5; 32];
        seed[..entity.len()].copy_from_slice(entity.as_bytes());
        let mut steps = shard.shard.run([command], vec![], &shard.rows, shard.now, &mut || seed);
        let Some(Step::Propose { entry, replies, .. }) = steps.pop() else { panic!("no proposal") };
        shard.settle(Proposed { entry, replies }, Settled::Applied);
    }

    fn stored(self) -> Groups {
        let old = groups(4);
        for (mut shard, (group, store)) in self.0.into_iter().zip(&old) {
            let now_ns = shard.now.time.0 + group.0 as i64;
            shard.rows.change(vec![put_mark("kit", Mark { epoch: 1, n: 1, now_ns })]);
            write(store, shard.rows.0.into_iter().collect()).unwrap();
        }
        old
    }
}

/// Runs a command in the group that owns its entity. Returns its reply, and whether it had any effect.
fn call<R: Request>(groups: &Groups, request: R, id: RequestId) -> (R::Response, bool) {
    let fixture = TestShard::new();
    let (command, mut answer): (Command, _) = fixture.command(&request, id);
    let group = owner(groups.len() as u16, "alice", "kit", &command.entity);
    let mut shard =
        Shard::new(Arc::new(test_service::service()), group, Layout::of(groups.len() as u16), [3; 32], "".into());
    shard.open(Term(1), 9, fixture.now);
    let steps = read(&groups[&group], |rows| {
        shard.settled(9, 0, Settled::Applied, Some(rows))?;
        Ok(shard.run([command], vec![], rows, fixture.now, &mut || [5; 32]))
    });
    let (replies, has_effects) = match steps.unwrap().remove(0) {
        Step::Propose { replies, .. } => (replies, true),
        Step::Confirm { replies, .. } => (replies, false),
    };
    replies.finish(Settled::Applied);
    (wire::endpoint::decode(&answer.try_recv().unwrap().unwrap()).unwrap(), has_effects)
}

fn keys_with_tag(store: &ReplicaStore, tag: u8) -> Vec<bytes::Bytes> {
    let rows = read(store, |rows| rows.scan(&[tag], &[tag + 1], Order::Ascending, usize::MAX)).unwrap();
    rows.into_iter().map(|(key, _)| key).collect()
}

fn entities() -> impl Iterator<Item = String> {
    (0..20).map(|n| format!("e{n}"))
}

#[test]
fn transfers_in_flight_end_once_and_their_retries_get_the_first_reply() {
    let mut source = Source::new();
    let give = |entity: &String| {
        let to = if entity == "e0" { "full".into() } else { "middle".to_string() };
        GiveRequest { entity: entity.clone(), to, by: 3, then: "end".into() }
    };
    for entity in entities() {
        source.run(bump(&entity, 10), RequestId::None);
        source.run(give(&entity), caller(&entity));
    }
    let old = source.stored();
    assert!(old.values().any(|store| !keys_with_tag(store, 5).is_empty()), "no message is in flight");
    let three = moved(&old, 3, &[test_service::service()]).unwrap();
    let seven = moved(&three, 7, &[test_service::service()]).unwrap();
    for new in [three, seven] {
        let count = |entity: &str| call(&new, bump(entity, 0), RequestId::None).0.count;
        assert_eq!([count("e0"), count("e1"), count("middle"), count("end")], [10, 7, 0, 19 * 3]);
        for entity in entities().skip(1) {
            let (reply, has_effects) = call(&new, give(&entity), caller(&entity));
            assert_eq!((reply.count, has_effects), (7, false));
        }
        assert!(new.values().all(|store| [5, 6, 7, 9].iter().all(|tag| keys_with_tag(store, *tag).is_empty())));
    }
}

#[test]
fn regrouping_preserves_timers_expiry_entries_sessions_and_clocks() {
    let mut source = Source::new();
    for (n, entity) in (1..).zip(entities()) {
        source.run(AlarmRequest { entity: entity.clone(), name: "t".into(), ms: 5000, by: 1 }, RequestId::None);
        source.run(FadeRequest { entity: entity.clone(), ttl_ms: 5000 }, RequestId::None);
        source.run(bump(&entity, 1), session(n, 1));
    }
    let (now_ns, old) = (source.0[0].now.time.0, source.stored());
    let new = moved(&old, 7, &[test_service::service()]).unwrap();
    for (tag, parse) in
        [(2, keys::parse_due as for<'a> fn(&str, &'a [u8]) -> Option<(i64, &'a [u8])>), (10, keys::parse_timer)]
    {
        let mut entries = 0;
        for store in new.values() {
            for key in keys_with_tag(store, tag) {
                let (_, row): (i64, &[u8]) = parse("kit", &key).unwrap();
                assert!(read(store, |rows| rows.get(row)).unwrap().is_some());
                entries += 1;
            }
        }
        assert_eq!(entries, 20);
    }
    for (n, entity) in (1..).zip(entities()) {
        assert!(!call(&new, bump(&entity, 1), session(n, 1)).1, "{entity} ran again");
    }
    let times = new.values().map(|store| mark(store, "kit").unwrap().unwrap().now_ns - now_ns);
    assert_eq!(times.collect::<Vec<_>>(), [1, 2, 2, 3, 3, 4, 4]);
}

#[test]
fn dead_letters_with_the_same_key_in_two_groups_both_survive_a_merge() {
    let mut source = Source::new();
    let sender = entities().find(|entity| owner(4, "alice", "kit", entity) != owner(4, "alice", "kit", "full"));
    source.run(PassRequest { entity: sender.unwrap(), to: "full".into(), by: 1 }, RequestId::None);
    let two = moved(&source.stored(), 2, &[test_service::service()]).unwrap();
    let letter = |store| read(store, |rows| rows.scan(&[8], &[9], Order::Ascending, 9)).unwrap();
    let letters: Vec<_> = two.values().flat_map(letter).collect();
    assert_eq!(letters.len(), 1);
    two.values().for_each(|store| write(store, letters.clone()).unwrap());
    let one = moved(&two, 1, &[test_service::service()]).unwrap();
    let all = ParkedFilter { service: "kit", account: "", after: None, limit: ScanLimit { rows: 9, bytes: 1 << 20 } };
    assert_eq!(read(&one[&GroupId(1)], |rows| find_parked(rows, GroupId(1), &all)).unwrap().0.len(), 2);
}

#[test]
fn regrouping_fails_on_messages_of_a_service_that_the_binary_lacks() {
    let mut source = Source::new();
    entities().for_each(|entity| source.run(PassRequest { entity, to: "end".into(), by: 1 }, RequestId::None));
    let refused = moved(&source.stored(), 3, &[]).unwrap_err();
    assert!(refused.detail.contains("lacks the service kit"), "{refused}");
}

#[test]
fn the_successors_of_a_group_are_exactly_the_new_owners_of_its_slots() {
    for (old, new) in [(16, 3), (3, 7), (1, 1024), (1024, 1), (1000, 999), (7, 7)] {
        let of = |groups: u16, slot: u16| GroupId(1 + u64::from(slot) * u64::from(groups) / u64::from(SLOTS));
        let mut expected = BTreeMap::<_, BTreeSet<_>>::new();
        (0..SLOTS).for_each(|slot| _ = expected.entry(of(old, slot)).or_default().insert(of(new, slot)));
        for (group, owners) in expected {
            assert_eq!(
                Layout::of(old).successors(group, Layout::of(new)).collect::<BTreeSet<_>>(),
                owners,
                "{old} to {new}"
            );
        }
    }
}

#[test]
fn p13_regrouping_preserves_a_grace() {
    let mut source = Source::new();
    let step = Mark { epoch: 1 << 40, n: 0, now_ns: source.0[0].now.time.0 };
    for shard in &mut source.0 {
        shard.rows.change(vec![put_mark(STEP, step)]);
    }
    let new = moved(&source.stored(), 3, &[test_service::service()]).unwrap();
    assert!(new.values().all(|store| mark(store, STEP).unwrap() == Some(step)));
}
