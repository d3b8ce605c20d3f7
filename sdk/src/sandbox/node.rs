//! The simulated node of a sandbox. Its clock moves only when it is advanced, and its randomness has a fixed seed.

use super::Sandbox;
use crate::fetch::{Fetch, Fetched, Url};
use crate::runtime::NodeServices;
use crate::{Result, Stamp, Time};
use futures::future::BoxFuture;
use rand::{Rng, RngCore};
use std::time::Duration;

impl NodeServices for Sandbox {
    fn now(&self) -> Time {
        self.lock().now
    }

    fn fill(&self, out: &mut [u8]) {
        self.lock().random.fill_bytes(out);
    }

    fn active_format(&self) -> crate::Format {
        self.lock().format
    }

    fn resources(&self) -> crate::Resources {
        self.lock().resources.clone()
    }

    fn node(&self) -> u64 {
        1
    }

    fn public_url(&self) -> &str {
        super::PUBLIC_URL
    }

    fn worker(&self) -> Result<u16> {
        Ok(0)
    }

    fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<Stamp> {
        let mut inner = self.lock();
        let (now, random) = (inner.now, inner.random.random());
        inner.stamps.next(counter, unit, per_unit, now, || random)
    }

    /// Yields once so that other futures can run, and then advances the clock instead of waiting.
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        let sandbox = self.clone();
        Box::pin(async move {
            super::streams::others_first().await;
            sandbox.advance(time);
        })
    }

    fn fetch(&self, fetch: Fetch, _: Url) -> BoxFuture<'static, Result<Fetched>> {
        let answer = self.answer_fetch(fetch);
        Box::pin(async { answer })
    }
}
