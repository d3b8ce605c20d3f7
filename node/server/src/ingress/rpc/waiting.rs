//! Serves the RPC port of a node that belongs to no cluster yet. Other nodes can ask for its state, and clients are
//! told to retry later.

use super::arrive::{Incoming, arrive};
use super::hello::reject_without_cluster;
use super::{Limits, Trust};
use std::convert::Infallible;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

/// Serves until the future is dropped. The listener then stays open, so connections that were not accepted yet remain
/// queued.
pub async fn serve_waiting(listener: &TcpListener, trust: &Trust) -> Infallible {
    let limits = Limits::default();
    let (capacity, mut connections) = (Arc::new(Semaphore::new(limits.spare)), JoinSet::new());
    loop {
        let accepted = tokio::select! {
            biased;
            Some(_) = connections.join_next(), if !connections.is_empty() => continue,
            accepted = listener.accept() => accepted,
        };
        let Ok((stream, peer)) = accepted else {
            // The process may be out of file descriptors. Retrying at once would spin.
            sleep_until(Instant::now() + limits.hello_within / 100).await;
            continue;
        };
        let Ok(slot) = capacity.clone().try_acquire_owned() else { continue };
        let trust = trust.clone();
        connections.spawn(async move {
            let _permit = slot;
            match timeout(limits.hello_within, arrive(stream, peer, &trust)).await {
                Ok(Ok(Incoming::Node(stream))) => {
                    if let Some(nodes) = &trust.nodes {
                        nodes(stream, peer).await;
                    }
                }
                Ok(Ok(Incoming::Client(stream))) => reject_without_cluster(stream).await,
                Ok(Ok(Incoming::Plain(stream, _) | Incoming::RemotePlain(stream))) => {
                    reject_without_cluster(stream).await
                }
                Ok(Ok(Incoming::Gone)) | Err(_) => {}
                Ok(Err(why)) => tracing::debug!(%peer, why, "rejected a connection"),
            }
        });
    }
}
