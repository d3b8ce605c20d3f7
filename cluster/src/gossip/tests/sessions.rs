//! Tests which datagrams a session accepts. They use no network.

use super::super::counters::DropReason;
use super::super::frame::{HEADER_BYTES, PAYLOAD_BYTES_MAX, TAG, VERSION};
use super::super::session::{Identity, Incoming, Keys, Session};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use wire::ids::{ClusterId, Incarnation, NodeId};

const CLUSTER: ClusterId = ClusterId([5; 16]);

fn address(node: u64) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, node as u8], 7070))
}

fn keys(keys: &[(u32, u8)]) -> Keys {
    let keys: Vec<_> = keys.iter().map(|(id, byte)| (*id, [*byte; 32])).collect();
    Arc::new(move || keys.clone())
}

/// Returns a session for one incarnation of a node. Its token is derived from the node and the incarnation; `copy`
/// creates one with another token.
fn life(node: u64, incarnation: u64) -> Session {
    copy(node, incarnation, 0)
}

fn copy(node: u64, incarnation: u64, copy: u64) -> Session {
    let token = 1_000_000 * node + 1000 * incarnation + copy + 1;
    let identity = Identity { cluster: CLUSTER, node: NodeId(node), incarnation: Incarnation(incarnation), token };
    Session::new(identity, keys(&[(1, 1)]))
}

fn say(from: &mut Session, to: u64, text: &str) -> Vec<u8> {
    from.gossip(address(to), text.as_bytes().to_vec()).unwrap()
}

fn observe(to: &mut Session, from: u64, datagram: &[u8]) -> Result<Incoming, DropReason> {
    to.open(address(from), &mut datagram.to_vec())
}

fn message(text: &str) -> Result<Incoming, DropReason> {
    Ok(Incoming::Gossip(text.as_bytes().to_vec()))
}

/// Returns the response in `incoming`, and panics if there is none.
fn answer(incoming: Result<Incoming, DropReason>) -> (SocketAddr, Vec<u8>) {
    match incoming {
        Ok(Incoming::Introduce(to, datagram) | Incoming::Resend(to, datagram)) => (to, datagram),
        other => panic!("no answer: {other:?}"),
    }
}

/// Sends a message from `a` (node 1) to `b` (node 2) through the handshake, and returns the datagram that `b` accepted.
fn meet(a: &mut Session, b: &mut Session) -> Vec<u8> {
    let first = say(a, 2, "hello?");
    let (_, hello) = answer(observe(b, 1, &first));
    let (to, again) = answer(observe(a, 2, &hello));
    assert_eq!(to, address(2));
    assert_eq!(observe(b, 1, &again), message("hello?"));
    again
}

#[test]
fn only_the_first_message_needs_a_hello() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    meet(&mut a, &mut b);
    let second = say(&mut a, 2, "two");
    assert_eq!(observe(&mut b, 1, &second), message("two"));
    let back = say(&mut b, 1, "back");
    assert_eq!(observe(&mut a, 2, &back), message("back"), "b already knows a's token, so it needs no hello");
}

#[test]
fn a_hello_is_smaller_than_what_it_answers_and_is_itself_never_answered() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    let first = say(&mut a, 2, "a message of chitchat");
    let (_, hello) = answer(observe(&mut b, 1, &first));
    assert!(hello.len() < first.len());
    // A later incarnation of node `a` ignores that hello as stale.
    let mut later = life(1, 2);
    assert_eq!(observe(&mut later, 2, &hello), Ok(Incoming::Stale));
}

#[test]
fn a_repeated_or_very_old_datagram_counts_as_a_replay() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    let met = meet(&mut a, &mut b);
    assert_eq!(observe(&mut b, 1, &met), Err(DropReason::Replayed));
    let late = say(&mut a, 2, "late");
    let later = say(&mut a, 2, "later");
    assert_eq!(observe(&mut b, 1, &later), message("later"));
    assert_eq!(observe(&mut b, 1, &late), message("late"), "reordered");
    let held_back = say(&mut a, 2, "held back");
    for _ in 0..1024 {
        let next = say(&mut a, 2, "next");
        assert_eq!(observe(&mut b, 1, &next), message("next"));
    }
    assert_eq!(observe(&mut b, 1, &held_back), message("held back"), "1,024 behind");
    let lost = say(&mut a, 2, "lost");
    for _ in 0..2048 {
        let next = say(&mut a, 2, "next");
        assert_eq!(observe(&mut b, 1, &next), message("next"));
    }
    assert_eq!(observe(&mut b, 1, &lost), Err(DropReason::Replayed));
}

#[test]
fn a_recorded_datagram_is_not_accepted_by_a_later_incarnation_or_another_node() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    let met = meet(&mut a, &mut b);
    let mut records = vec![met];
    records.extend((0..20).map(|_| say(&mut a, 2, "recorded")));
    for mut receiver in [life(2, 2), copy(2, 1, 7), life(3, 1)] {
        for record in &records {
            let (to, hello) = answer(observe(&mut receiver, 1, record));
            assert_eq!(to, address(1));
            assert!(hello.len() < HEADER_BYTES + TAG + 9, "the reply must be only a hello");
        }
    }
}

#[test]
fn a_newer_incarnation_supersedes_the_older_ones_session() {
    let (mut old, mut b) = (life(1, 4), life(2, 1));
    meet(&mut old, &mut b);
    let left_over = say(&mut old, 2, "left over");
    meet(&mut life(1, 5), &mut b);
    assert_eq!(observe(&mut b, 1, &left_over), Err(DropReason::Superseded));
    let first = say(&mut life(1, 3), 2, "from a backup");
    assert_eq!(observe(&mut b, 1, &first), Err(DropReason::Superseded));
}

#[test]
fn senders_with_the_same_incarnation_are_limited_and_none_is_evicted() {
    let mut b = life(2, 1);
    let taken: Vec<_> = (0..4).map(|n| meet(&mut copy(1, 1, n), &mut b)).collect();
    let mut fifth = copy(1, 1, 4);
    let (_, hello) = answer(observe(&mut b, 1, &say(&mut fifth, 2, "hello?")));
    let (_, again) = answer(observe(&mut fifth, 2, &hello));
    assert_eq!(observe(&mut b, 1, &again), Err(DropReason::TooManyDuplicates));
    for taken in taken {
        assert_eq!(observe(&mut b, 1, &taken), Err(DropReason::Replayed));
    }
}

#[test]
fn datagrams_from_outside_the_cluster_are_dropped_with_a_specific_reason() {
    let mut b = life(2, 1);
    let me = |cluster, key| {
        let identity = Identity { cluster, node: NodeId(1), incarnation: Incarnation(1), token: 9 };
        Session::new(identity, keys(&[key]))
    };
    let from = |mut session: Session| say(&mut session, 2, "hello?");
    let refused = |b: &mut Session, datagram: &[u8]| observe(b, 1, datagram);
    assert_eq!(refused(&mut b, &from(me(ClusterId([6; 16]), (1, 1)))), Err(DropReason::WrongCluster));
    assert_eq!(refused(&mut b, &from(me(CLUSTER, (2, 2)))), Err(DropReason::WrongKey));
    assert_eq!(refused(&mut b, &from(me(CLUSTER, (1, 2)))), Err(DropReason::BadSeal), "another key under the same id");
    let mut other_version = from(life(1, 1));
    other_version[2] = VERSION + 1;
    assert_eq!(refused(&mut b, &other_version), Err(DropReason::WrongVersion));
    assert_eq!(refused(&mut b, b"GET / HTTP/1.1\r\n\r\n"), Err(DropReason::Malformed));
}

#[test]
fn a_datagram_with_any_changed_byte_is_rejected() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    meet(&mut a, &mut b);
    let sound = say(&mut a, 2, "sound");
    for at in 0..sound.len() {
        let mut changed = sound.clone();
        changed[at] ^= 1;
        assert!(observe(&mut b, 1, &changed).is_err(), "byte {at}");
    }
    assert_eq!(observe(&mut b, 1, &sound), message("sound"));
}

#[test]
fn a_node_recognises_its_own_datagrams() {
    let mut a = life(1, 1);
    let said = say(&mut a, 1, "echo");
    assert_eq!(observe(&mut a, 1, &said), Ok(Incoming::Own));
}

#[test]
fn the_largest_payload_arrives_and_a_larger_one_is_rejected() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    meet(&mut a, &mut b);
    let most = a.gossip(address(2), vec![7; PAYLOAD_BYTES_MAX]).unwrap();
    assert_eq!(most.len(), 65_507);
    assert_eq!(observe(&mut b, 1, &most), Ok(Incoming::Gossip(vec![7; PAYLOAD_BYTES_MAX])));
    assert_eq!(a.gossip(address(2), vec![7; PAYLOAD_BYTES_MAX + 1]), Err(DropReason::TooLarge));
}

#[test]
fn keys_can_change_during_a_session() {
    let current = Arc::new(Mutex::new(vec![(1, [1; 32])]));
    let shared = current.clone();
    let identity = |node| Identity { cluster: CLUSTER, node: NodeId(node), incarnation: Incarnation(1), token: node };
    let mut a = Session::new(identity(1), Arc::new(move || shared.lock().unwrap().clone()));
    let mut b = Session::new(identity(2), keys(&[(1, 1), (2, 2)]));
    meet(&mut a, &mut b);
    *current.lock().unwrap() = vec![(2, [2; 32]), (1, [1; 32])];
    let rotated = say(&mut a, 2, "rotated");
    assert_eq!(observe(&mut b, 1, &rotated), message("rotated"));
    assert_eq!(observe(&mut b, 1, &rotated), Err(DropReason::Replayed));
    let mut after = Session::new(identity(2), keys(&[(2, 2)]));
    *current.lock().unwrap() = vec![(1, [1; 32])];
    let old = say(&mut a, 2, "old");
    assert_eq!(observe(&mut after, 1, &old), Err(DropReason::WrongKey));
}

#[test]
fn an_answer_from_a_different_address_is_accepted() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    // Node `b` has two addresses. It is contacted at address 2 and answers from address 9.
    let first = say(&mut a, 2, "hello?");
    let (_, hello) = answer(observe(&mut b, 1, &first));
    let (to, again) = answer(observe(&mut a, 9, &hello));
    assert_eq!(to, address(2));
    assert_eq!(observe(&mut b, 1, &again), message("hello?"));
    let next = say(&mut a, 2, "next");
    assert_eq!(observe(&mut b, 1, &next), message("next"));
}

#[test]
fn a_goodbye_goes_only_to_known_peers_and_cannot_be_replayed() {
    let (mut a, mut b) = (life(1, 1), life(2, 1));
    assert_eq!(a.byes(), []);
    meet(&mut a, &mut b);
    let byes = a.byes();
    assert_eq!(byes.len(), 1);
    assert_eq!(observe(&mut b, 1, &byes[0].1), Ok(Incoming::Bye(NodeId(1), Incarnation(1))));
    assert_eq!(observe(&mut b, 1, &byes[0].1), Err(DropReason::Replayed));
    assert_eq!(observe(&mut life(2, 2), 1, &byes[0].1), Ok(Incoming::Stale));
}
