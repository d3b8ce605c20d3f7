//! Tests of P3 and P4: a reply waits until the data that it depends on is durable and applied, and queries never see
//! speculative rows.

use super::scenario::Scenario;
use crate::node::Plan;
use crate::node::calls::{Done, Kind};
use storage::disk::CrashMode;

fn slow_disk() -> Scenario {
    let mut scenario = Scenario::with(Plan { sync_us: (500_000, 500_000), ..Plan::quiet() });
    let client = scenario.bare("alice");
    scenario.add(client, Kind::Append, "e");
    scenario.run_ms(2_000);
    scenario
}

#[test]
fn p3_no_command_is_answered_before_the_fsync_even_if_it_fails_or_only_reads() {
    let mut scenario = slow_disk();
    let client = scenario.bare("alice");
    let calls = [Kind::Append, Kind::Refuse, Kind::Peek].map(|kind| scenario.begin(client, kind, "e"));
    scenario.run_ms(400);
    assert!(
        calls.iter().all(|call| scenario.world.calls[*call].done.is_none()),
        "no command may be answered before the fsync"
    );
    // P4: the query is answered, from committed rows.
    assert_eq!(scenario.look("alice", "e").len, 1);
    let [added, refused, peeked] = calls.map(|call| scenario.end(call));
    assert!(matches!(added, Done::Ran(Ok(_))) && matches!(peeked, Done::Ran(Ok(_))));
    assert!(
        matches!(refused, Done::Ran(Err(error)) if error.detail.starts_with("2 ")),
        "the refused call must have seen the uncommitted item"
    );
}

#[test]
fn p3_writes_lost_in_a_crash_were_never_acknowledged() {
    let mut scenario = slow_disk();
    let client = scenario.bare("alice");
    let calls = [Kind::Append, Kind::Refuse, Kind::Peek].map(|kind| scenario.begin(client, kind, "e"));
    scenario.run_ms(300);
    scenario.crash(CrashMode::Lost);
    assert!(calls.iter().all(|call| scenario.world.calls[*call].done == Some(Done::Unknown)));
    scenario.wait_until_serving();
    assert_eq!(scenario.look("alice", "e").len, 1);
}

#[test]
fn p3_acknowledged_writes_survive_every_crash() {
    for crash_mode in [CrashMode::Kept, CrashMode::Lost, CrashMode::Pages] {
        let mut scenario = Scenario::new();
        let client = scenario.session("alice");
        for len in 1..=20 {
            assert_eq!(scenario.add(client, Kind::Append, "e").len, len);
            scenario.crash(crash_mode);
            scenario.wait_until_serving();
            assert_eq!(scenario.look("alice", "e").len, len, "{crash_mode:?}");
        }
    }
}
