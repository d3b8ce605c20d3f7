//! Checks that `commons test` finds no bug in correct applications, under many seeds.

use anyhow::Result;
use tests::applications::{PACKAGE_SEEDS_MAX, check_examples_pass, check_packages_pass, check_passes, corrected};

const SEEDS: u32 = 1000;

#[test]
fn the_corrected_applications_pass_a_thousand_seeds() -> Result<()> {
    let names = ["fundraiser", "top-up", "trial", "wiki", "rewards"];
    names.into_iter().try_for_each(|name| check_passes(corrected(name)?.path(), SEEDS))
}

#[test]
fn the_examples_pass_a_thousand_seeds() -> Result<()> {
    check_examples_pass(SEEDS)
}

#[test]
fn the_packages_pass_many_seeds() -> Result<()> {
    check_packages_pass(PACKAGE_SEEDS_MAX)
}

#[test]
fn many_generated_step_bodies_end_correctly_or_name_a_remedy() -> Result<()> {
    tests::applications::check_step_bodies(&["--full"])
}

#[test]
fn a_checkout_and_a_loop_of_payments_write_once_without_keys() -> Result<()> {
    check_passes(&tests::applications::path("tests/applications/shop"), SEEDS)
}

#[test]
fn workflows_follow_the_rules_of_the_manual_in_every_order() -> Result<()> {
    tests::applications::check_model_of_workflows(&["--full"])
}

#[test]
fn runs_keep_their_decisions_through_edits_and_upgrades() -> Result<()> {
    tests::applications::check_edits(&["edits.test.js"])
}
