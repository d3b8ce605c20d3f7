//! Assigns each test to the tier that runs it. The filters are cargo-nextest's filtersets.
//!
//! The CI tier is defined as everything that the other two leave, so no test can fall between them.

/// The integration test programs of the first tier. It also has the unit tests of every library.
const FIRST_PROGRAMS: &[&str] = &["services_*", "catalogue", "docs"];

/// The first tier's slice of the simulations.
pub const FIRST_SIMULATIONS: &str = "test(/^(consensus::tests::directed|node::tests::p[1235]_)/)";

/// The tests in the first tier's programs that wait for CI, because they are slow or need more than `apt::BUILD`.
const DEFERRED: &[&str] = &[
    "binary(=docs) - test(readme_examples) - test(getting_started)",
    "package(=tests) & kind(lib)",
    "package(=storage) & test(/^(log::tests::(crash|cut)|state::rocks::(pending|blob_tests))::/)",
    "package(=cluster) & test(gossip::tests::loopback::)",
    "package(=actors) & test(/every_transfer_arrives|every_timer_fires|p7_a_parked_message|commands_with_large_effects/)",
    "package(=services) & test(/model::|::fuzz::|^retention::/)",
    "package(=node-cli) & test(describe::pasted::)",
];

/// The slowest black-box tests and simulations. Only `--full` runs them, in the steps `release-tests` and `mutants`, so no
/// other kind of test may be listed.
const SLOW: &[&str] = &[
    "actors::two_browsers_bid_in_an_auction_and_the_winner_pays_while_a_node_is_killed",
    "bad_input::empty_bodies_and_unknown_fields_cause_no_unintended_write",
    "bad_input::invalid_fields_are_rejected_over_rpc",
    "browser::a_new_user_can_navigate_the_console",
    "browser::an_installation_is_shown_and_called_like_any_other_service",
    "browser::the_console_shows_and_changes_the_data_of_an_account",
    "contract::the_services_and_describe_commands_use_the_built_in_catalogue",
    "feeds::a_consumer_group_gets_every_event_in_order_while_nodes_are_killed_and_replaced",
    "feeds::every_subscriber_on_three_nodes_receives_all_events_in_order",
    "flipped_bits::a_flipped_bit_in_any_file_of_a_stopped_node_loses_no_data",
    "full_disk::a_full_disk_on_one_of_three_nodes_is_reported_and_callers_are_unaffected",
    "full_disk::a_single_node_with_a_full_disk_rejects_new_data_until_deletes_free_some_space",
    "full_disk::a_snapshot_that_does_not_fit_never_fills_the_disk",
    "growing::a_cluster_grows_and_shrinks_and_no_call_fails",
    "leaving::an_account_is_moved_completely_and_erased_from_the_old_cluster",
    "lost_nodes::a_cluster_of_five_recovers_from_losing_any_two_nodes",
    "packages::shipped::the_packages_pass_their_tests",
    "packages::workers::rust::ten_thousand_reads_add_no_row",
    "photos::a_team_keeps_working_and_outsiders_are_denied_while_a_node_is_killed",
    "photos::fifty_users_who_race_for_five_places_get_five_bookings_while_a_node_is_killed",
    "photos::the_binary_alone_generates_typed_clients_and_a_working_project",
    "photos::two_firms_keep_their_jobs_files_and_histories_apart",
    "photos::two_users_share_only_their_public_photos_while_a_node_is_killed",
    "python::a_python_worker_finishes_a_thousand_jobs_while_a_node_is_killed",
    "python::the_python_client_installs_from_its_wheel_and_works",
    "recover::a_recovery_killed_at_any_point_is_rolled_back_or_completed",
    "recover::one_surviving_node_is_recovered_as_a_working_cluster",
    "regroup::every_service_answers_the_same_after_the_number_of_groups_changed_twice",
    "regrouping::a_cluster_grows_from_one_group_to_thirty_two_and_no_call_fails",
    "slow_functions::every_caller_can_wait_for_more_than_a_minute",
    "workflows::a_run_that_sleeps_for_thirty_days_holds_no_memory_and_survives_a_restore_and_an_export",
];

/// Cargo's arguments that select the first tier's test programs.
pub fn first_targets() -> Vec<&'static str> {
    FIRST_PROGRAMS.iter().flat_map(|name| ["--test", name]).chain(["--lib"]).collect()
}

pub fn first() -> String {
    let programs = union(FIRST_PROGRAMS.iter().map(|name| format!("binary({name})")));
    format!(
        "((kind(lib) + {programs}) - (package(=simulations) - {FIRST_SIMULATIONS}) - {} - {})",
        union(DEFERRED.iter().map(|set| format!("({set})"))),
        slow()
    )
}

pub fn ci() -> String {
    format!("all() - {} - {}", first(), slow())
}

pub fn slow() -> String {
    union(SLOW.iter().map(|name| format!("test({name})")))
}

fn union(sets: impl Iterator<Item = String>) -> String {
    format!("({})", sets.collect::<Vec<_>>().join(" + "))
}
