//! A simulated external server for services to call. It records each request, and its response may be lost.

pub use crate::traffic::OutboundRequest;

use crate::run::RunState;
use futures::future::BoxFuture;
use sdk::fetch::{Fetch, Fetched, Outbound, Url};
use std::sync::Arc;
use std::time::Duration;
use wire::Outcome;
use wire::error::reasons;

/// The [`Outbound`] implementation of a simulated node.
pub struct MockOutbound(pub Arc<RunState>);

impl Outbound for MockOutbound {
    fn fetch(&self, fetch: Fetch, _: Url) -> BoxFuture<'static, sdk::Result<Fetched>> {
        let run_state = self.0.clone();
        Box::pin(async move {
            let lost = |why: &str| Err(reasons::LEADER_LOST.refuse(why).with_outcome(Outcome::Unknown));
            let ms = run_state.between(1, 200);
            // tidy: sleep because this simulates network latency
            tokio::time::sleep(Duration::from_millis(ms)).await;
            let roll = if run_state.is_faulty() { run_state.between(0, 9) } else { 9 };
            if roll == 0 {
                return lost("the connection was refused");
            }
            run_state.hear(OutboundRequest { url: fetch.url.clone(), headers: fetch.headers });
            match roll {
                1 => lost("the connection broke"),
                2 => Ok(Fetched { status: 503, headers: vec![], body: vec![], url: fetch.url }),
                _ => Ok(Fetched { status: 200, headers: vec![], body: vec![], url: fetch.url }),
            }
        })
    }
}
