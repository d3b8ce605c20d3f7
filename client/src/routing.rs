//! Routing: chooses the connection for a call, and keeps the topology up to date.
//!
//! A call goes directly to the leader of its entity's group if that is known and connected, and otherwise to any node.

use crate::Error;
use crate::call::{Envelope, Inner, Payload};
use crate::direct::{Target, Topology};
use crate::link::{CallResult, Link};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use wire::error::reasons;
use wire::rpc::{Body, RequestId};

/// The time limit of a topology request.
const TOPOLOGY_TIMEOUT: Duration = Duration::from_secs(2);

impl Inner {
    /// Returns a live connection for the target. If there is none, it tries to connect until `deadline`.
    pub async fn route(self: &Arc<Inner>, target: Option<&Target>, deadline: Instant) -> Result<Arc<Link>, Error> {
        if let Some(target) = target {
            self.refresh_topology();
            if let Some(link) = self.direct.to(target, &self.pool) {
                return Ok(link);
            }
        }
        if let Some(link) = self.pool.alive() {
            return Ok(link);
        }
        // The connection to this node was lost, so refresh the topology soon: other nodes may be gone too.
        self.direct.refresh_soon();
        match self.direct.any() {
            Some(link) => {
                self.pool.adopt(link.clone());
                Ok(link)
            }
            // The future is boxed so that every call's future does not have to be large enough for a TLS handshake.
            None => Box::pin(self.pool.link(deadline)).await,
        }
    }

    /// Updates the routing state if `error`, received on `link`, shows that the node is unavailable or a leader has
    /// changed.
    pub fn on_error(&self, error: &wire::Error, link: &Arc<Link>) {
        let away = error.is(&reasons::NO_QUORUM) || error.is(&reasons::STOPPING);
        if away {
            self.direct.avoid(link);
            self.pool.avoid(link);
        }
        if away || error.is(&reasons::NO_LEADER) || error.is(&reasons::LEADER_LOST) {
            self.direct.refresh_soon();
        }
    }

    /// Fetches the topology in a background task if a refresh is due.
    pub fn refresh_topology(self: &Arc<Inner>) {
        if self.direct.is_due() && !self.pool.uses_urls() {
            let inner = self.clone();
            tokio::spawn(async move {
                let (fetched, link) =
                    inner.fetch_topology().await.map_or((None, None), |(fetched, link)| (Some(fetched), Some(link)));
                if let Some(topology) = &fetched {
                    inner.pool.learn(topology.addresses());
                }
                inner.direct.learn(fetched, link);
            });
        }
    }

    async fn fetch_topology(self: &Arc<Inner>) -> Option<(Topology, Arc<Link>)> {
        let deadline = Instant::now() + TOPOLOGY_TIMEOUT;
        let request = Payload::Json(b"{}".to_vec());
        let envelope =
            Envelope { service: "_".into(), endpoint: "Topology".into(), request, target: None, stale_ok: false };
        let link = self.route(None, deadline).await.ok()?;
        let frame = envelope.frame(RequestId::None, deadline, true).ok()?;
        let Ok(CallResult::Reply(reply)) = timeout_at(deadline, link.call(frame)).await else { return None };
        let Body::Json(text) = reply.body else { return None };
        Some((Topology::of(&serde_json::from_slice(&text.0).ok()?)?, link))
    }
}
