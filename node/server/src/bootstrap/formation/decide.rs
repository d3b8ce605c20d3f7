//! A pure function that decides, from the answers of the other listed nodes, whether this node creates the cluster.
//!
//! **Why there is never a second cluster.** Only the first node of the list creates one. It does so only after every
//! other node has answered twice, with neither side restarting in between, that it belongs to no cluster and that it
//! finds this very process at the first address. So at some moment between the two rounds, no listed node belonged to
//! any cluster. To become a member after that moment, a node must be admitted by a member, and it asks only listed
//! nodes. (No answer to an *earlier* request can still be in flight: see [`super::waiting`].) The first node to be
//! admitted was therefore admitted by the only one that can be a member without admission: this process, in the cluster
//! that it created.
//!
//! The rule uses no clock. A node that does not answer is waited for indefinitely.

use super::list::List;
use super::messages::Answer;
use std::collections::BTreeMap;

/// The answers of all other nodes in one round, by address. An error says why a node did not answer.
pub type Round = BTreeMap<String, Result<Answer, String>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// This node creates the cluster, because every listed node has answered that it belongs to none.
    Found,
    /// A cluster exists, and this node may only join that one.
    Join,
    /// This node must wait. Each entry names a node and the reason for waiting.
    Wait(Vec<String>),
    /// The nodes of this list can never form a cluster.
    Refused { by: String, why: String },
}

/// Decides the next step from the last two rounds. `life` is the random id of this process.
pub fn next(list: &List, life: u64, before: &Round, now: &Round) -> Next {
    for (address, heard) in now {
        match heard {
            Ok(Answer::Refused(why)) => return Next::Refused { by: address.clone(), why: why.clone() },
            Ok(Answer::Forming { at, .. }) if at != address => {
                let why = format!("the node there advertises {at}, which is in --join too: list each node only once");
                return Next::Refused { by: address.clone(), why };
            }
            _ => {}
        }
    }
    if now.values().any(|heard| matches!(heard, Ok(Answer::Member))) {
        return Next::Join;
    }
    let mut waits: Vec<String> =
        list.others().filter_map(|address| Some(format!("{address}: {}", missing(now.get(address))?))).collect();
    if !list.is_first() {
        if waits.is_empty() {
            waits.push(format!("{}: it has not created the cluster yet", list.first()));
        }
        return Next::Wait(waits);
    }
    for address in list.others() {
        match (lives(before.get(address)), lives(now.get(address))) {
            (Some(then), Some(now)) if then == now && now.1 == Some(life) => {}
            (_, Some((_, found))) if found != Some(life) => {
                waits.push(format!("{address}: it has not found this process at {} yet", list.own()));
            }
            (_, Some(_)) => waits.push(format!("{address}: it must confirm again that it has no cluster")),
            _ => {}
        }
    }
    if waits.is_empty() { Next::Found } else { Next::Wait(waits) }
}

fn lives(heard: Option<&Result<Answer, String>>) -> Option<(u64, Option<u64>)> {
    match heard {
        Some(Ok(Answer::Forming { life, first, .. })) => Some((*life, *first)),
        _ => None,
    }
}

/// Returns why a node is not ready to form the cluster, or `None` if it is ready.
fn missing(heard: Option<&Result<Answer, String>>) -> Option<String> {
    match heard {
        Some(Ok(Answer::Forming { .. })) => None,
        Some(Ok(Answer::Joining)) => {
            Some("it was started with --join and without --expect: start it with the same --expect".into())
        }
        Some(Ok(Answer::Entering)) => Some("it is being admitted to a cluster".into()),
        Some(Ok(Answer::Member)) => Some("it belongs to a cluster".into()),
        Some(Ok(Answer::Refused(why)) | Err(why)) => Some(why.clone()),
        None => Some("not asked yet".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: u64 = 7;

    fn list(own: &str) -> List {
        List::of(3, &["a:1", "b:1", "c:1"].map(String::from), own).unwrap()
    }

    fn forming(at: &str, life: u64, first: Option<u64>) -> (String, Result<Answer, String>) {
        (at.into(), Ok(Answer::Forming { at: at.into(), life, first }))
    }

    fn said(at: &str, answer: Answer) -> (String, Result<Answer, String>) {
        (at.into(), Ok(answer))
    }

    fn round<const N: usize>(heard: [(String, Result<Answer, String>); N]) -> Round {
        heard.into()
    }

    fn ready() -> Round {
        round([forming("b:1", 1, Some(ME)), forming("c:1", 2, Some(ME))])
    }

    #[test]
    fn the_first_node_creates_the_cluster_once_all_others_twice_report_having_none() {
        assert_eq!(next(&list("a:1"), ME, &ready(), &ready()), Next::Found);
        assert!(matches!(next(&list("a:1"), ME, &Round::new(), &ready()), Next::Wait(_)), "two rounds are required");
        let alone = List::of(1, &[], "a:1").unwrap();
        assert_eq!(next(&alone, ME, &Round::new(), &Round::new()), Next::Found);
    }

    #[test]
    fn only_the_first_node_ever_creates_the_cluster() {
        let all = round([forming("a:1", ME, None), forming("c:1", 2, Some(ME))]);
        let Next::Wait(waits) = next(&list("b:1"), 1, &all, &all) else { panic!() };
        assert_eq!(waits, ["a:1: it has not created the cluster yet"]);
    }

    #[test]
    fn a_missing_node_is_named_and_waited_for() {
        let now = round([forming("b:1", 1, Some(ME)), ("c:1".into(), Err("connection refused".into()))]);
        assert_eq!(next(&list("a:1"), ME, &now, &now), Next::Wait(vec!["c:1: connection refused".into()]));
    }

    #[test]
    fn a_node_joins_instead_of_creating_if_a_listed_node_has_a_cluster() {
        let now = round([said("b:1", Answer::Member), forming("c:1", 2, Some(ME))]);
        assert_eq!(next(&list("a:1"), ME, &ready(), &now), Next::Join);
        let now = round([said("b:1", Answer::Entering), forming("c:1", 2, Some(ME))]);
        assert!(matches!(next(&list("a:1"), ME, &ready(), &now), Next::Wait(_)));
        let now = round([said("b:1", Answer::Joining), forming("c:1", 2, Some(ME))]);
        assert!(matches!(next(&list("a:1"), ME, &now, &now), Next::Wait(_)));
    }

    #[test]
    fn a_restart_between_rounds_requires_two_new_rounds() {
        let now = round([forming("b:1", 9, Some(ME)), forming("c:1", 2, Some(ME))]);
        assert!(matches!(next(&list("a:1"), ME, &ready(), &now), Next::Wait(_)));
        assert_eq!(next(&list("a:1"), ME, &now, &now), Next::Found);
    }

    #[test]
    fn a_process_creates_no_cluster_unless_the_others_find_it_at_the_first_address() {
        let now = round([forming("b:1", 1, Some(8)), forming("c:1", 2, Some(ME))]);
        let Next::Wait(waits) = next(&list("a:1"), ME, &now, &now) else { panic!() };
        assert_eq!(waits, ["b:1: it has not found this process at a:1 yet"]);
    }

    #[test]
    fn a_different_address_list_or_a_node_listed_twice_is_refused() {
        let now = round([said("b:1", Answer::Refused("another list".into())), forming("c:1", 2, Some(ME))]);
        assert!(matches!(next(&list("a:1"), ME, &ready(), &now), Next::Refused { by, .. } if by == "b:1"));
        let mut now = ready();
        now.insert("c:1".into(), forming("b:1", 1, Some(ME)).1);
        assert!(matches!(next(&list("a:1"), ME, &ready(), &now), Next::Refused { by, .. } if by == "c:1"));
    }
}
