//! Checks that `commons test` finds the bugs that are planted in `tests/applications`, and tests the helper object `t`
//! that it passes to each test. The `full` tests run the correct applications under many more seeds.

mod contract;
mod outage;
mod strict;

use anyhow::{Context, Result, ensure};
use tests::applications::{check_examples_pass, check_passes, corrected, path, results, run};

const SEEDS: u32 = 5;
/// The project whose tests use every member of the helper object `t`.
const HARNESS: &str = "tests/tests/node/applications/harness";

/// Checks that the project `name` fails with `message`, and passes once it is corrected. The failure's timeline must
/// show `causes` in order, which proves that the planted bug caused it.
fn check_finds(name: &str, message: &str, causes: &[&str]) -> Result<()> {
    let project = path("tests/applications").join(name);
    let found = results(&project, &["--seeds", "200"])?.remove(0);
    ensure!(found["failure"].as_str().is_some_and(|failure| failure.contains(message)), "{found:#}");

    let seed = found["seed"].to_string();
    let [first, second] = [run(&project, &["--seed", &seed])?, run(&project, &["--seed", &seed])?];
    ensure!(first.code == Some(1) && first.out.contains(message), "{first:#?}");
    ensure!(first.out == second.out, "the same seed gave different timelines:\n{}\n{}", first.out, second.out);
    causes
        .iter()
        .try_fold(first.out.as_str(), |rest, cause| Some(rest.split_once(cause)?.1))
        .with_context(|| format!("the timeline lacks {causes:?}, in this order:\n{}", first.out))?;

    let fixed = corrected(name)?;
    let again = run(fixed.path(), &["--seed", &seed])?;
    ensure!(again.code == Some(0), "{again:#?}");
    check_passes(fixed.path(), SEEDS)
}

#[test]
fn a_lost_update_is_found() -> Result<()> {
    check_finds("fundraiser", "the campaign's total: expected 35", &[r#""raised":0}]"#, r#""raised":0}]"#])
}

#[test]
fn a_double_charge_on_a_retry_is_found() -> Result<()> {
    check_finds("top-up", "the card was charged", &["FAULT", "fetch POST"])
}

#[test]
fn a_timer_that_races_a_cancellation_is_found() -> Result<()> {
    check_finds("trial", "the balance after a cancellation", &["handles cancel", "handles endTrial"])
}

#[test]
fn a_rule_that_lets_a_removed_member_write_is_found() -> Result<()> {
    check_finds("wiki", "an edit by a removed member", &["olga calls db.Delete", "bob calls db.Update"])
}

#[test]
fn a_step_that_is_not_safe_to_repeat_is_found() -> Result<()> {
    check_finds("rewards", "gift cards were ordered", &["card-1", "FAULT", "card-2"])
}

#[test]
fn generated_step_bodies_end_correctly_or_name_a_remedy() -> Result<()> {
    tests::applications::check_step_bodies(&[])
}

#[test]
fn common_step_bodies_have_their_expected_endings() -> Result<()> {
    tests::applications::check_step_bodies(&["--named"])
}

#[test]
fn a_checkout_and_a_loop_of_payments_write_once_without_keys() -> Result<()> {
    check_passes(&path("tests/applications/shop"), SEEDS)
}

#[test]
fn cancellations_waits_and_unawaited_steps_follow_their_rules() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/flow"), 1)
}

#[test]
fn changes_name_the_user_on_whose_behalf_they_were_made() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/on_behalf"), 1)
}

#[test]
fn retries_keep_later_edits_and_refunds() -> Result<()> {
    // The first seed injects no faults of its own.
    check_passes(&path("tests/tests/node/applications/retries"), 1)
}

#[test]
fn signals_timeouts_and_timers_keep_their_order() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/timing"), 2)
}

#[test]
fn calls_that_exceed_one_message_together_all_arrive() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/attachments"), 1)
}

#[test]
fn a_test_refuses_the_requests_that_a_node_refuses() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/refusals"), 1)
}

#[test]
fn runs_keep_their_decisions_under_every_kind_of_edit() -> Result<()> {
    tests::applications::check_edits(&["edits.test.js", "--name", "runsHaveTheEffectsOfTheirFirstVersion"])?;
    tests::applications::check_edits(&["recovery.test.js"])
}

#[test]
fn workflows_follow_the_rules_of_the_manual_in_a_sample_of_orders() -> Result<()> {
    tests::applications::check_model_of_workflows(&[])
}

#[test]
fn code_waits_for_a_closed_table_or_answers_503() -> Result<()> {
    check_passes(&path("tests/tests/node/applications/closed_table"), 1)
}

#[test]
fn the_examples_pass_their_tests() -> Result<()> {
    check_examples_pass(1)
}

#[test]
fn the_test_helper_object_works_as_the_guide_says() -> Result<()> {
    for result in results(&path(HARNESS), &["passing.test.js", "--seeds", "2"])? {
        ensure!(result["failure"].is_null(), "{result:#}");
    }
    Ok(())
}

#[test]
fn a_test_file_that_hangs_is_told_apart_from_one_that_throws() -> Result<()> {
    let project = corrected("fundraiser")?;
    for (top_level, message) in [
        ("await new Promise(() => {});", "the test hangs"),
        ("throw 'the handler ended without a response';", "the handler ended without a response"),
    ] {
        std::fs::write(project.path().join("top.test.js"), format!("{top_level}\nexport const test = () => {{}};"))?;
        let output = run(project.path(), &["top.test.js"])?;
        ensure!(output.code == Some(2) && output.err.contains(message), "{top_level}: {output:#?}");
    }
    Ok(())
}

#[test]
fn faulty_application_tests_fail_with_a_message_that_names_the_cause() -> Result<()> {
    let source = std::fs::read_to_string(path(HARNESS).join("failing.test.js"))?;
    let results = results(&path(HARNESS), &["failing.test.js", "--seeds", "1"])?;
    let cases: Vec<&str> = source.split("\n\n").filter(|case| case.contains("export ")).collect();
    ensure!(cases.len() == results.len(), "{} of {} tests ran", results.len(), cases.len());
    for result in results {
        let name = format!(" {} =", result["test"].as_str().context("the result has no test name")?);
        let case = cases.iter().find(|case| case.contains(&name)).context(name)?;
        let failure = result["failure"].as_str().with_context(|| format!("the test should have failed: {case}"))?;
        let mut expected = case.lines().filter_map(|line| line.strip_prefix("// "));
        ensure!(expected.all(|part| failure.contains(part)), "{case}\nfailed with:\n{failure}");
    }
    Ok(())
}
