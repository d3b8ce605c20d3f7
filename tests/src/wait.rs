//! Polls for a condition until a deadline. This is the only polling loop that tests should use.

use anyhow::{Result, bail};
use std::future::Future;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between polls.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Polls until there is a value, or fails with an error that names what it waited for. Use it for the state of other
/// processes, which send no events.
pub async fn until<T, F: Future<Output = Result<Option<T>>>>(
    what: &str,
    within: Duration,
    mut poll: impl FnMut() -> F,
) -> Result<T> {
    let deadline = Instant::now() + within;
    loop {
        if let Some(found) = poll().await? {
            return Ok(found);
        }
        if Instant::now() >= deadline {
            bail!("timed out after {} s while waiting for: {what}", within.as_secs_f32());
        }
        // tidy: sleep because another process sends no event when its state changes, and the loop has a deadline
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Sleeps when the elapsed time is itself part of the test, such as the delay before a kill or a node's idle period.
pub async fn pass(time: Duration) {
    // tidy: sleep because the elapsed time is the test's input, and there is no condition to wait for
    tokio::time::sleep(time).await;
}
