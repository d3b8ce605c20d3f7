//! Tests the concurrency of workflows, large results and long time limits.

use super::*;
use guest::engine::Failure;
use std::sync::atomic::{AtomicU32, Ordering};

#[derive(Default)]
struct Overlap {
    now: AtomicU32,
    most: AtomicU32,
}

/// Runs all other jobs in the middle of each step, so that as many steps overlap as are allowed to.
fn overlap_steps(test: &Test, overlap: &Arc<Overlap>) {
    let (inner, overlap) = (test.clone(), overlap.clone());
    test.world.lock().meanwhile = Some(Box::new(move || {
        overlap.most.fetch_max(overlap.now.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
        overlap_steps(&inner, &overlap);
        inner.actors.advance(Duration::ZERO);
        overlap.now.fetch_sub(1, Ordering::Relaxed);
    }));
}

fn has_rows(test: &Test, table: &str) -> bool {
    test.actors.dump().iter().any(|row| row.contains(&sdk::hex(table.as_bytes())))
}

#[test]
fn concurrency_holds_and_no_place_leaks_when_nodes_and_messages_are_lost() {
    for seed in 0..16_u64 {
        let (test, overlap, mut state) = (Test::empty(), Arc::<Overlap>::default(), seed);
        let mut random = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % bound
        };
        test.world.lock().concurrency = 2;
        let steps = ["a", "b", "c", "d", "e", "f"].map(|name| step(name, &["Debit"]));
        test.deploy(json!([steps]));
        test.start(ID, Value::Null);
        overlap_steps(&test, &overlap);
        test.actors.hold_messages();
        for round in 0..seed {
            test.actors.lose_node_after(random(10) as u32);
            test.advance(random(20) as u32 * SECOND);
            assert!(round > 0 || has_rows(&test, "queued_steps"));
            while !test.actors.waiting().is_empty() {
                if random(4) == 0 { test.actors.lose(0) } else { test.actors.deliver(0).unwrap() }
            }
        }
        test.actors.release_messages().unwrap();
        // Without faults, no step waits for a timer.
        (0..seed.min(1) * 5).for_each(|_| test.advance(60 * SECOND));
        assert_eq!(test.run().status, "completed", "seed {seed}");
        assert_eq!(test.effects(), ["Debit"; 6].join(" "), "seed {seed}");
        let most = overlap.most.load(Ordering::Relaxed);
        assert!(most == 2 || most == 1 && seed > 0, "seed {seed}: {most} steps overlapped");
        for table in ["step_queue", "admitted_steps", "step_order", "queued_steps", "step_places"] {
            assert!(!has_rows(&test, table), "seed {seed}: {table}");
        }
    }
}

#[test]
fn a_step_waits_for_a_slot_for_as_long_as_it_takes() {
    let test = Test::started(json!([[once("ship", &["Ship"])]]));
    test.world.lock().failures = vec![Failure::Busy("busy".into()); 120];
    (0..121).for_each(|_| test.advance(DAY));
    assert_eq!((test.shown().as_str(), test.begun().as_str()), ("completed, ship completed 1", "ship"));
}

#[test]
fn a_large_result_survives_a_lost_node_and_is_deleted_with_its_run() {
    let text = "x".repeat(70 << 10);
    for calls in 0..10 {
        let large = json!({"name": "ask", "policy": {"large": true}, "result": text});
        let test = Test::started(json!([[large], [wait("go", None)]]));
        test.actors.lose_node_after(calls);
        (0..3).for_each(|_| test.advance(20 * SECOND));
        assert!(test.run().steps[0].result.0 == text && has_rows(&test, "large_results"), "{calls}");
        test.cancel().unwrap();
        test.delete().unwrap();
        assert!(!has_rows(&test, "large_results"), "{calls}");
    }
}

#[test]
fn a_workflow_can_have_a_longer_time_limit_than_an_actor() {
    let deployed = Test::empty().workflows.call(deploy(json!([])).timeout(900)).unwrap();
    assert_eq!(deployed.workflows[0].timeout, 900);
}
