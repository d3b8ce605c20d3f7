//! Tests the poll's rules in memory. Then tests that each voter counts once, on simulated clusters that crash, lose
//! packets and change their nodes.

use crate::api::*;
use crate::service::service;
use sdk::Sandbox;
use simulations::Simulation;

fn create(id: &str, choices: [&str; 2]) -> CreateRequest {
    CreateRequest { id: id.into(), question: "What do we eat?".into(), choices: choices.map(String::from).into() }
}

fn vote(id: &str, voter: &str, choice: &str) -> VoteRequest {
    VoteRequest { id: id.into(), voter: voter.into(), choice: choice.into() }
}

#[test]
fn rejected_requests_do_not_change_the_vote_counts() {
    let sandbox = Sandbox::new(service());
    assert!(sandbox.call(create("lunch", ["soup", "soup"])).unwrap_err().is(&BAD_CHOICE));
    assert!(sandbox.call(vote("lunch", "ada", "soup")).unwrap_err().is(&NOT_FOUND));
    sandbox.call(create("lunch", ["soup", "rice"])).unwrap();
    assert!(sandbox.call(vote("lunch", "ada", "cake")).unwrap_err().is(&BAD_CHOICE));
    sandbox.call(vote("lunch", "ada", "soup")).unwrap();
    assert!(sandbox.call(vote("lunch", "ada", "rice")).unwrap_err().is(&ALREADY_VOTED));
    assert!(sandbox.call(create("lunch", ["tea", "cake"])).unwrap_err().is(&ALREADY_EXISTS));
    let poll = sandbox.call(ReadRequest { id: "lunch".into() }).unwrap();
    assert_eq!((poll.votes["soup"], poll.votes["rice"]), (1, 0));
}

#[test]
fn each_voter_counts_once_despite_cluster_faults() {
    Simulation::of(|| vec![service()])
        .clients(3, |run| async move {
            let (client, said) = (run.client("acme"), |error: sdk::Error| error.to_string());
            let id = client.call(create("", ["soup", "rice"])).await.map_err(said)?.id;
            let mut voters = std::collections::BTreeSet::new();
            while run.goes_on() {
                let (voter, choice) = (run.between(0, 99).to_string(), ["soup", "rice"][run.between(0, 1) as usize]);
                match (client.call(vote(&id, &voter, choice)).await, voters.insert(voter)) {
                    (Ok(poll), true) if poll.votes.values().sum::<i64>() == voters.len() as i64 => {}
                    (Err(error), false) if error.is(&ALREADY_VOTED) => {}
                    (told, is_new) => {
                        return Err(format!("{} voters, the last one new: {is_new}; {told:?}", voters.len()));
                    }
                }
                run.pause(100).await;
            }
            Ok(())
        })
        .seeds(3)
        .check();
}
