//! Tests the reports of `commons test`, and what `--strict` adds. The project in this folder has one mistake for each.

use anyhow::{Result, ensure};
use serde_json::Value;
use tests::applications::{path, results};

fn run(name: &str, options: &str) -> Result<Value> {
    let args: Vec<&str> = ["--name", name].into_iter().chain(options.split_whitespace()).collect();
    Ok(results(&path("tests/tests/node/applications/strict"), &args)?.remove(0))
}

fn check_fails(name: &str, options: &str, failure: &str, cause: &str) -> Result<()> {
    let result = run(name, options)?;
    ensure!(
        result["failure"].to_string().contains(failure) && result["timeline"].to_string().contains(cause),
        "{result:#}"
    );
    ensure!(result["repeat"].to_string().contains("--strict") == options.contains("--strict"), "{result:#}");
    Ok(())
}

/// Checks that a test passes with exactly these warnings.
fn check_warns(name: &str, options: &str, parts: &[&str]) -> Result<()> {
    let result = run(name, options)?;
    ensure!(
        result["failure"].is_null() && result["warnings"].as_array().map(Vec::len) == Some(parts.len()),
        "{result:#}"
    );
    ensure!(parts.iter().all(|part| result["warnings"].to_string().contains(part)), "{result:#}");
    Ok(())
}

#[test]
fn a_fetch_can_outlast_its_own_timeout() -> Result<()> {
    check_fails("stall", "", "a charge was denied", "does not answer for")
}

#[test]
fn only_a_strict_test_has_outages_departures_and_redeploys() -> Result<()> {
    for (name, failure, cause) in [
        ("outage", "orders: expected 1, but got 2", "calls of cache fail"),
        ("departure", "the second half", "the caller leaves"),
        ("redeploy", "the version: expected 1, but got 2", "is deployed again"),
    ] {
        check_fails(name, "--strict", failure, cause)?;
        check_warns(name, "--seeds 15", &[])?;
    }
    Ok(())
}

#[test]
fn only_a_strict_test_has_the_limits_of_a_node() -> Result<()> {
    check_fails("crowd", "--strict --seed 1", "a visitor had to wait", "the visitor gets 200")?;
    check_warns("crowd", "--seeds 1", &[])
}

#[test]
fn a_response_that_takes_minutes_is_repeated_if_it_is_lost() -> Result<()> {
    check_warns("long", "--strict --seeds 10", &[])
}

#[test]
fn failed_runs_and_dead_letters_are_reported_and_fail_a_strict_test() -> Result<()> {
    let failed = "the run broken of order failed: TypeError";
    check_warns("unnoticed", "--seeds 2", &[failed, "the topic orders", "the message redem to ExactCart other"])?;
    check_fails("unnoticed", "--strict", failed, "is a dead letter")
}

#[test]
fn an_unawaited_failure_is_reported() -> Result<()> {
    check_warns("forgotten", "--seeds 1", &["no mail"])
}

#[test]
fn a_test_can_expect_or_handle_a_failure() -> Result<()> {
    check_warns("expected", "--strict --seeds 3", &[])?;
    check_warns("handled", "--strict --seeds 3", &[])?;
    check_fails("absent", "", "sold out", "")
}

#[test]
fn what_storing_changes_is_shown_and_is_logged_once_for_each_version() -> Result<()> {
    check_warns("values", "--strict --seeds 1", &["field note", "field cut"])
}
