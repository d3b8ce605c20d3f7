//! This module stops a node on Ctrl-C or SIGTERM, or when its parent process has exited.

use node_server::shutdown::{self, Stop, Stopper};
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};

/// A node must exit within 15 s after its shutdown delay ends. That includes 5 s to transfer leadership and 5 s for
/// calls to finish.
const GONE_WITHIN: Duration = Duration::from_millis(14_500);

/// Starts a graceful shutdown at the first signal. A second signal ends the process at once.
pub fn on_signal() -> std::io::Result<(Arc<Stopper>, Stop)> {
    let (stopper, stop) = shutdown::channel();
    let stopper = Arc::new(stopper);
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let telling = stopper.clone();
    tokio::spawn(async move {
        for asked in 1.. {
            tokio::select! {
                biased;
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
            if asked > 1 {
                std::process::exit(130);
            }
            tracing::info!("stopping");
            telling.stop();
        }
    });
    Ok((stopper, stop))
}

/// Stops the node when stdin closes. The parent holds the other end, so that happens however the parent exits.
pub fn on_end_of_stdin(stopper: Arc<Stopper>) {
    std::thread::spawn(move || {
        let mut ignored = [0; 64];
        let mut stdin = std::io::stdin().lock();
        while matches!(stdin.read(&mut ignored), Ok(1..)) {}
        stopper.stop();
    });
}

/// Logs an error and exits if a graceful shutdown takes longer than `delay` and [`GONE_WITHIN`] together.
pub fn end_in_time(mut stop: Stop, delay: Duration) {
    let limit = delay + GONE_WITHIN;
    tokio::spawn(async move {
        stop.wait().await;
        tokio::time::sleep_until(tokio::time::Instant::now() + limit).await;
        tracing::error!("did not stop within {limit:?}, exiting now; no acknowledged write is lost");
        std::process::exit(1);
    });
}
