//! The rows of the table in `docs/retention.md` that are checked by tests in other crates. Those tests look just before
//! and just after the row's time limit.

use super::{root, table};
use std::path::Path;

/// The three cells of a row of the retention table, then the directory and the name of the test that checks the row.
pub const TESTS: &[(&str, &str, &str, &str, &str)] = &[
    (
        "every service",
        "A request id that a caller, an end user, a function or an app uses",
        "24 hours",
        "actors",
        "p5_a_callers_request_id_is_remembered_for_24_hours",
    ),
    (
        "every service",
        "The request ids of an idle session of the Rust client",
        "10 minutes",
        "actors",
        "p15_sessions_are_deleted_in_bounded_batches_ten_minutes_after_their_last_call",
    ),
    (
        "every service",
        "The request ids of the calls of a job, an event trigger or a schedule",
        "7 days",
        "actors",
        "a_sagas_result_is_kept_as_long_as_its_call_may_be_retried",
    ),
    (
        "cluster",
        "The old secret and CA certificate after a rotation, for 24 hours by default",
        "`--window`",
        "cluster",
        "a_rotation_advances_when_all_nodes_confirm_and_closes_after_its_window",
    ),
    (
        "cluster",
        "A node's trust in a token for stale reads, after it is cut off",
        "1 minute",
        "tests/tests/full",
        "a_node_without_a_quorum_accepts_a_cached_token_for_only_a_minute",
    ),
    (
        "cluster",
        "An interrupted backup's protection from `prune`",
        "1 day",
        "backup",
        "an_interrupted_backup_counts_as_running_for_a_day",
    ),
    (
        "cluster",
        "The report of an unfinished restore of a table or of files",
        "7 days",
        "node/server",
        "an_unfinished_account_restore_stays_listed_but_a_table_restore_expires",
    ),
    (
        "cluster",
        "A certificate from ACME that is no longer used, and its key, after it expires",
        "1 day",
        "node/server",
        "an_unused_certificate_is_deleted_a_day_after_it_expires",
    ),
    (
        "cluster",
        "An erased large value in a blob file, until the file is due for rewriting",
        "30 days",
        "storage",
        "a_little_garbage_is_collected_once_its_file_is_old",
    ),
    (
        "cluster",
        "A failed or slow request in the [request log](guides/requests.md#what-is-kept), also across restarts",
        "24 hours",
        "node/server",
        "a_saved_request_is_restored_for_24_hours_and_leaves_the_file_within_25",
    ),
    (
        "cluster",
        "Such a request in the file of a running node, at most",
        "25 hours",
        "node/server",
        "a_saved_request_is_restored_for_24_hours_and_leaves_the_file_within_25",
    ),
    (
        "account",
        "A token. The console asks for 15 minutes",
        "`ttl`",
        "tests/tests/full",
        "a_token_and_the_reply_that_contains_it_expire",
    ),
    (
        "account",
        "The stored reply that contains a new token",
        "10 minutes",
        "tests/tests/full",
        "a_token_and_the_reply_that_contains_it_expire",
    ),
    (
        "account",
        "Rows that a call still writes after its account was deleted, until they are erased",
        "75 seconds",
        "node/server",
        "erasing_a_deleted_account_waits_for_its_last_call_and_retries_until_it_succeeds",
    ),
    (
        "account",
        "Rows that a function's long call still writes after its account was deleted",
        "975 seconds",
        "node/server",
        "erasing_a_deleted_account_waits_for_its_last_call_and_retries_until_it_succeeds",
    ),
    ("cache", "A value", "`ttl`", "services/cache", "a_key_expires_on_time_even_before_its_row_is_deleted"),
    ("dns", "A cached record whose TTL is below an hour", "`TTL`", "services/dns", "answers_are_cached_for_their_ttl"),
    ("dns", "Any other cached record", "1 hour", "services/dns", "an_answer_is_cached_for_at_most_an_hour"),
    (
        "event",
        "The request ids of a failed event, at least",
        "38 days",
        "tests/tests/node",
        "the_request_id_of_a_delivery_protects_a_workers_writes_until_38_days_after_its_failure",
    ),
    (
        "event",
        "The request ids of a failed event, at most",
        "39 days 1 hour",
        "tests/tests/node",
        "the_request_id_of_a_delivery_protects_a_workers_writes_until_38_days_after_its_failure",
    ),
    (
        "event",
        "A dead letter",
        "30 days",
        "services/event",
        "retries_and_dead_letters_outlive_the_topics_retention_and_are_then_cleaned_up",
    ),
    (
        "event",
        "A replaced webhook secret",
        "24 hours",
        "services/event",
        "requests_are_still_signed_with_a_replaced_secret_for_one_day",
    ),
    (
        "actor",
        "The result of a call with a request id",
        "24 hours",
        "services/actor",
        "a_result_is_kept_as_long_as_its_request_id_even_if_the_actor_is_deleted",
    ),
    (
        "actor",
        "The result of a call in a session of the Rust client",
        "10 minutes",
        "services/actor",
        "a_result_is_kept_as_long_as_its_request_id_even_if_the_actor_is_deleted",
    ),
    (
        "actor",
        "The result of a call by a job, an event trigger or a schedule",
        "7 days",
        "services/actor",
        "a_result_is_kept_as_long_as_its_request_id_even_if_the_actor_is_deleted",
    ),
    (
        "actor",
        "The result of a call without a request id",
        "2 minutes",
        "services/actor",
        "a_result_is_kept_as_long_as_its_request_id_even_if_the_actor_is_deleted",
    ),
    (
        "actor",
        "The last event id of a deleted actor",
        "24 hours",
        "services/actor",
        "event_ids_of_a_deleted_actor_are_not_used_again_for_24_hours",
    ),
    ("file", "An unfinished upload", "1 day", "services/file", "an_abandoned_upload_is_dropped"),
    (
        "function",
        "The stored response of a call with a request id",
        "24 hours",
        "services/function",
        "the_first_response_is_returned_until_the_id_expires",
    ),
    (
        "function",
        "The stored response of a call in a session of the Rust client",
        "10 minutes",
        "services/function",
        "the_first_response_is_returned_until_the_id_expires",
    ),
    (
        "function",
        "The stored response of a call by an event trigger or a schedule",
        "7 days",
        "services/function",
        "the_first_response_is_returned_until_the_id_expires",
    ),
    (
        "function",
        "The request ids of a trigger's attempt that a suspension or a quota interrupts, at least",
        "60 days",
        "services/function",
        "an_attempt_that_a_suspension_interrupts_keeps_its_journal_for_60_days",
    ),
    (
        "minecraft",
        "A cached reply",
        "10 seconds",
        "services/minecraft",
        "the_srv_record_is_used_only_without_a_port_and_a_status_is_cached_for_ten_seconds",
    ),
    (
        "notes",
        "A change in the `Events` feed",
        "10 minutes",
        "services/notes",
        "a_feed_starts_at_the_present_is_resumable_for_ten_minutes_and_reports_gaps",
    ),
    (
        "otp",
        "An authenticator app that has not shown a code yet",
        "1 hour",
        "services/otp",
        "an_enrolment_expires_if_no_code_is_verified_within_an_hour",
    ),
    (
        "secret",
        "A secret",
        "`ttl`",
        "services/secret",
        "a_secret_expires_to_the_nanosecond_and_a_change_at_a_path_keeps_the_expiry",
    ),
    (
        "space",
        "A download link, by default",
        "5 minutes",
        "services/space",
        "a_signed_link_serves_only_the_content_it_was_signed_for",
    ),
    (
        "stream",
        "The cached preview of a link",
        "1 hour",
        "services/stream",
        "a_preview_is_added_to_its_message_and_cached_for_an_hour",
    ),
    (
        "thumbnail",
        "The reuse of a screenshot",
        "10 minutes",
        "services/thumbnail",
        "a_screenshot_is_reused_for_ten_minutes_within_an_account",
    ),
    ("thumbnail", "A screenshot", "30 days", "services/thumbnail", "a_screenshot_is_deleted_after_thirty_days"),
    ("url", "A link", "`expiresAt`", "services/url", "a_link_expires_on_time_and_its_id_can_be_reused"),
    ("user", "A session", "7 days", "services/user", "a_session_lasts_seven_days_and_is_valid_only_in_its_own_account"),
    (
        "user",
        "A sliding session, by default",
        "30 days",
        "services/user",
        "a_sliding_session_ends_at_its_greatest_age_unless_it_is_a_guests",
    ),
    (
        "user",
        "The count of wrong passwords for growing waits",
        "1 day",
        "services/user",
        "waits_double_up_to_an_hour_for_known_and_unknown_users_and_are_forgotten_after_a_day",
    ),
    (
        "user",
        "The suspension of those waits by a new password",
        "5 minutes",
        "services/user",
        "a_stranger_who_keeps_guessing_cannot_stop_a_reset_or_the_sign_in_after_it",
    ),
    (
        "user",
        "An access token",
        "15 minutes",
        "services/user",
        "a_token_lasts_fifteen_minutes_and_is_renewed_until_the_session_ends",
    ),
    (
        "user",
        "A verification link",
        "24 hours",
        "services/user",
        "mail_is_limited_to_five_an_hour_and_the_newest_five_links_work_for_a_day",
    ),
    (
        "user",
        "A magic link",
        "10 minutes",
        "services/user",
        "a_magic_link_logs_in_once_within_ten_minutes_and_no_other_token_does",
    ),
    (
        "user",
        "An unfinished sign-in with an identity provider",
        "10 minutes",
        "services/user",
        "only_the_browser_that_started_a_sign_in_can_finish_it_and_only_for_ten_minutes",
    ),
    (
        "user",
        "A session, if the account sets a length",
        "`session_seconds`",
        "services/user",
        "every_kind_of_session_has_the_configured_length",
    ),
    (
        "user",
        "A guest, after the end of their session",
        "30 days",
        "services/user",
        "a_guest_is_deleted_thirty_days_after_their_session_ends",
    ),
    (
        "user",
        "A magic link that a page asked for",
        "10 minutes",
        "services/user",
        "a_sign_in_link_works_once_within_ten_minutes_and_creates_its_user",
    ),
    (
        "user",
        "A session's right to link a provider or delete its user",
        "10 minutes",
        "services/user",
        "users_delete_only_themselves_within_ten_minutes_of_signing_in_and_each_deletion_is_published",
    ),
    ("wallet", "An `idempotency_key`", "7 days", "services/wallet", "keys_are_kept_for_seven_days_and_no_longer"),
    (
        "wallet",
        "A hold",
        "`ttl`",
        "services/wallet",
        "a_hold_expires_to_the_nanosecond_whether_or_not_its_row_was_swept",
    ),
    (
        "wallet",
        "The record of a deleted wallet, for audits",
        "7 days",
        "services/wallet",
        "repeating_a_transfer_that_is_in_flight_gets_a_conflict_and_changes_nothing",
    ),
    (
        "workflow",
        "The request ids of a failed step, beyond the time for which its run is kept, at least",
        "6 days 12 hours",
        "services/workflow",
        "a_step_is_not_repeated_once_its_request_ids_may_have_expired",
    ),
    (
        "workflow",
        "A finished run, and with it its id",
        "`keep`",
        "services/workflow",
        "a_run_starts_once_and_is_kept_for_30_days_after_it_has_finished",
    ),
    (
        "workflow",
        "A finished run, by default",
        "30 days",
        "services/workflow",
        "a_run_starts_once_and_is_kept_for_30_days_after_it_has_finished",
    ),
];

fn contains(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| contains(&entry.path(), text)),
        Err(_) => std::fs::read_to_string(path).is_ok_and(|source| source.contains(text)),
    }
}

#[test]
fn the_named_tests_exist_and_their_rows_are_unchanged() {
    let (table, mut wrong) = (table(), vec![]);
    for (service, what, lasts, directory, test) in TESTS {
        if table.get(&(service.to_string(), what.to_string())).is_none_or(|cell| cell != lasts) {
            wrong.push(format!("{service}: {what}: {test} checks {lasts}, which the table does not state"));
        }
        if !contains(&root().join(directory), &format!("fn {test}(")) {
            wrong.push(format!("{service}: {what}: {directory} has no test {test}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
