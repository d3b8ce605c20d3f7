//! A longer run of the checkout workflow.

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checkouts_survive_ten_kills_at_random_moments() -> anyhow::Result<()> {
    tests::checkout::killed_at_random(10).await
}
