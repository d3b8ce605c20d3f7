//! A longer run of the cluster test `backups::backups_stay_consistent_during_wallet_transfers_and_faults` (P24).

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hundred_backups_stay_consistent_during_wallet_transfers_and_faults() -> anyhow::Result<()> {
    tests::backups::under_faults(100).await
}
