//! The long form of the cluster test `backups::under_transfers_and_faults` (P24).

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hundred_backups_under_transfers_and_faults() -> anyhow::Result<()> {
    tests::backups::under_faults(100).await
}
