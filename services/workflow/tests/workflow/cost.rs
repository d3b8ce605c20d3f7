//! Counts the commits of steps, and checks that a run continues if a step cannot run the turn that follows it.

use super::*;
use guest::engine::Failure;

/// Returns how many commands complete a run of `steps` empty steps, once it has started.
fn commands(steps: u64) -> u64 {
    let test = Test::started((0..steps).map(|n| json!([step(&format!("step {n}"), &[])])).collect());
    let before = test.actors.command_count();
    assert_eq!(test.run().status, "completed");
    test.actors.command_count() - before
}

#[test]
fn an_empty_step_takes_four_commits() {
    // They launch the job, begin it, post its report, and commit the turn that starts the next step.
    assert_eq!(commands(30) - commands(10), 4 * 20);
}

#[test]
fn a_job_takes_over_at_once_if_a_step_cannot_run_the_next_turn() {
    let test = Test::started(json!([[step("a", &[])], [step("b", &[])]]));
    let world = test.world.clone();
    test.world.lock().meanwhile = Some(Box::new(move || world.lock().failures.push(Failure::Busy("no slot".into()))));
    assert_eq!(test.shown(), "completed, a completed 1, b completed 1");
    assert_eq!(test.begun(), "a b");
    assert!(test.world.lock().failures.is_empty());
}
