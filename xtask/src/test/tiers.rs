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
    "actors::a_bank_in_javascript_keeps_its_total_and_replies_consistent_under_faults",
    "actors::actors_keep_working_after_a_restore_and_after_an_import",
    "actors::the_command_line_functions_javascript_and_python_use_an_actor",
    "actors::two_browsers_bid_in_an_auction_and_the_winner_pays_while_a_node_is_killed",
    "applications::a_checkout_and_a_loop_of_payments_write_once_without_keys",
    "applications::a_timer_that_races_a_cancellation_is_found",
    "applications::cancellations_waits_and_unawaited_steps_follow_their_rules",
    "applications::code_waits_for_a_closed_table_or_answers_503",
    "applications::generated_step_bodies_end_correctly_or_name_a_remedy",
    "applications::outage::work_outlasts_an_outage_and_keeps_its_protection",
    "applications::runs_keep_their_decisions_under_every_kind_of_edit",
    "applications::strict::only_a_strict_test_has_outages_departures_and_redeploys",
    "applications::strict::only_a_strict_test_has_the_limits_of_a_node",
    "applications::the_examples_pass_their_tests",
    "applications::workflows_follow_the_rules_of_the_manual_in_a_sample_of_orders",
    "bad_input::empty_bodies_and_unknown_fields_cause_no_unintended_write",
    "bad_input::invalid_bodies_are_rejected_over_http",
    "bad_input::invalid_fields_are_rejected_over_rpc",
    "browser::a_new_user_can_navigate_the_console",
    "browser::an_installation_is_shown_and_called_like_any_other_service",
    "browser::in_dev_mode_the_console_has_a_form_with_examples_for_every_endpoint",
    "browser::the_console_shows_and_changes_the_data_of_an_account",
    "browser::the_id_of_a_response_leads_to_the_line_of_a_workflow_that_threw",
    "conformance::every_published_example_is_answered_as_documented",
    "contract::the_services_and_describe_commands_use_the_built_in_catalogue",
    "feeds::a_consumer_group_gets_every_event_in_order_while_nodes_are_killed_and_replaced",
    "feeds::a_repeatedly_resumed_event_stream_has_no_gaps_or_duplicates",
    "feeds::every_subscriber_on_three_nodes_receives_all_events_in_order",
    "flipped_bits::a_flipped_bit_in_any_file_of_a_stopped_node_loses_no_data",
    "full_disk::a_full_disk_on_one_of_three_nodes_is_reported_and_callers_are_unaffected",
    "full_disk::a_single_node_with_a_full_disk_rejects_new_data_until_deletes_free_some_space",
    "full_disk::a_snapshot_that_does_not_fit_never_fills_the_disk",
    "growing::a_cluster_grows_and_shrinks_and_no_call_fails",
    "leaving::an_account_is_moved_completely_and_erased_from_the_old_cluster",
    "lost_nodes::a_cluster_of_five_recovers_from_losing_any_two_nodes",
    "packages::shipped::bookings_and_notifications_each_pass_one_test",
    "packages::shipped::the_packages_and_their_example_fit_their_generated_types",
    "packages::shipped::the_packages_pass_their_tests",
    "packages::stripe::subscriptions_agrees_with_stripes_library",
    "packages::workers::rust::ten_thousand_reads_add_no_row",
    "pauses::a_suspension_holds_code_an_export_holds_cron_too_and_everything_continues_afterwards",
    "photos::a_team_keeps_working_and_outsiders_are_denied_while_a_node_is_killed",
    "photos::fifty_users_who_race_for_five_places_get_five_bookings_while_a_node_is_killed",
    "photos::the_binary_alone_generates_typed_clients_and_a_working_project",
    "photos::two_users_share_only_their_public_photos_while_a_node_is_killed",
    "projects::conversions::a_table_that_waits_for_a_long_script_of_its_push_is_not_reported_as_interrupted",
    "python::a_python_worker_finishes_a_thousand_jobs_while_a_node_is_killed",
    "python::the_python_client_installs_from_its_wheel_and_works",
    "recover::a_recovery_killed_at_any_point_is_rolled_back_or_completed",
    "recover::one_surviving_node_is_recovered_as_a_working_cluster",
    "regroup::every_service_answers_the_same_after_the_number_of_groups_changed_twice",
    "restore_parts::installations::a_notification_that_was_delivered_since_the_point_is_not_delivered_again",
    "restore_parts::installations::exports_and_cluster_backups_hold_installations",
    "restore_parts::installations::parts_of_an_installation_are_restored_even_after_it_was_erased",
    "restore_parts::migrations::a_forced_rollback_opens_the_table_of_an_interrupted_repetition",
    "restore_parts::migrations::a_plain_push_does_not_repeat_a_faulty_conversion_that_a_restore_has_undone",
    "restore_parts::migrations::a_push_finishes_a_conversion_that_a_restore_has_reopened_and_reports_an_undone_script",
    "restore_parts::migrations::a_push_reports_the_undone_conversions_that_it_cannot_repeat",
    "restore_parts::migrations::a_renamed_project_repeats_no_conversion_that_a_restore_has_kept",
    "restore_parts::migrations::a_second_restore_hides_neither_an_undone_conversion_nor_a_write_before_its_backup",
    "restore_parts::migrations::repeated_conversions_keep_their_order_with_backfills",
    "restore_parts::room::a_restore_needs_room_only_for_its_own_files_and_gets_those_whole",
    "restore_parts::whole::a_copy_gets_addresses_of_its_own_and_a_deleted_account_gets_its_own_back",
    "restore_parts::whole::a_restore_that_undoes_an_import_keeps_the_users_and_sessions_that_the_import_removed",
    "restore_parts::whole::an_interrupted_import_leaves_its_account_suspended_until_it_is_repeated",
    "restore_parts::whole::pushed_pages_call_the_account_that_they_are_restored_or_imported_into",
    "restore_parts::whole::users_who_were_deleted_or_suspended_since_the_point_are_named_and_can_be_kept_out",
    "slow_functions::every_caller_can_wait_for_more_than_a_minute",
    "workflows::a_checkout_continues_on_another_node_when_its_node_is_killed_at_any_step",
    "workflows::a_run_that_sleeps_for_thirty_days_holds_no_memory_and_survives_a_restore_and_an_export",
    "workflows::the_command_line_and_the_three_clients_use_a_workflow",
    "workflows::the_console_can_show_retry_signal_and_cancel_runs",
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
