//! Longer runs of the bank whose accounts are actors.

use tests::bank::{Runtime, under_faults};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bank_in_javascript_survives_twenty_kills_and_deployments() -> anyhow::Result<()> {
    under_faults(Runtime::JavaScript, 20).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bank_on_rust_workers_survives_twenty_kills_and_deployments() -> anyhow::Result<()> {
    under_faults(Runtime::RustWorkers, 20).await
}
