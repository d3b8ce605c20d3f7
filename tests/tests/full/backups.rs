//! Longer runs of the cluster tests of backups (P24) and restore points (P32) under transfers and faults.

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hundred_backups_stay_consistent_during_wallet_transfers_and_faults() -> anyhow::Result<()> {
    tests::backups::under_faults(100).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restore_points_stay_consistent_during_wallet_transfers_and_twenty_kills() -> anyhow::Result<()> {
    tests::archive::under_kills(20).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partial_restore_is_whole_after_a_kill_at_each_stage() -> anyhow::Result<()> {
    tests::partial_restores::killed_at(tests::partial_restores::STAGES, true).await
}
