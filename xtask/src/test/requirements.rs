//! The tests that need more than an ordinary user's machine. Such a test fails where it cannot run, so xtask skips it
//! there and lists it in the summary.

use crate::apt::is_root;
use crate::process::on_path;
use std::path::Path;
use std::process::{Command, Stdio};

/// A requirement's description, a function that checks whether this machine meets it, and the tests that need it.
type Requirement = (&'static str, fn() -> bool, &'static [&'static str]);

const REQUIREMENTS: &[Requirement] = &[
    ("root", is_root, &["root_leaves_no_files_in_another_users_data_directory"]),
    (
        "root and mount namespaces",
        || can_unshare(&["--mount", "mount", "-t", "tmpfs", "none", "/tmp"]),
        &[
            "a_full_disk_loses_no_acknowledged_write",
            "a_single_node_with_a_full_disk_rejects_new_data_until_deletes_free_some_space",
            "a_low_disk_stops_the_writes_of_end_users_but_not_signing_in_or_the_owner",
            "a_read_only_data_directory_is_reported",
            "a_snapshot_that_does_not_fit_never_fills_the_disk",
            "a_full_disk_on_one_of_three_nodes_is_reported_and_callers_are_unaffected",
        ],
    ),
    (
        "root, network namespaces, iproute2 and nftables, without which chaos runs cut no connections either",
        || on_path("ip") && can_unshare(&["--net", "nft", "list", "ruleset"]),
        &[
            "a_partition_separates_a_node_from_the_others_but_not_from_the_test",
            "clusters_keep_working_and_name_the_fault_while_links_are_broken",
            "leaders_do_not_return_to_a_node_whose_network_comes_and_goes",
            "the_doctor_names_each_fault_and_is_clean_after_the_repair",
            "the_doctor_finds_no_error_in_a_healthy_cluster_under_full_load",
        ],
    ),
    (
        "root on a Debian where Commons is not installed",
        || is_root() && on_path("dpkg") && !Path::new("/var/lib/commons").exists(),
        &["the_package_installs_serves_upgrades_and_leaves_only_the_data"],
    ),
];

/// Returns each test that cannot run on this machine, with what it needs.
pub fn unmet() -> Vec<(&'static str, &'static str)> {
    let unmet = REQUIREMENTS.iter().filter(|(_, is_met, _)| !is_met());
    unmet.flat_map(|(needs, _, tests)| tests.iter().map(move |test| (*test, *needs))).collect()
}

/// Whether a command succeeds in a new namespace. Even root may lack the right in a container.
fn can_unshare(args: &[&str]) -> bool {
    let status = || Command::new("unshare").args(args).stdout(Stdio::null()).stderr(Stdio::null()).status();
    is_root() && on_path("nsenter") && status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_test_exists() {
        for test in REQUIREMENTS.iter().flat_map(|(.., tests)| *tests) {
            let mut grep = Command::new("grep");
            grep.args(["-rqF", &format!("fn {test}("), "tests/src", "tests/tests"]).current_dir(crate::paths::root());
            assert!(grep.status().unwrap().success(), "there is no test named {test}");
        }
    }
}
