//! Connects a component's wall clock and randomness to its [tape](super::tape).

use super::link::Link;
use super::tape::Clock;
use rand::RngCore;
// wasmtime uses the same version of `rand_core` as `rsa`.
use rsa::rand_core::TryRng;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use wasmtime_wasi::{HostWallClock, WasiCtxBuilder};

#[derive(Clone)]
struct Recorded(Arc<Link>);

pub fn connect(wasi: &mut WasiCtxBuilder, link: &Arc<Link>) {
    let recorded = Recorded(link.clone());
    wasi.wall_clock(recorded.clone());
    if link.tape().is_none() {
        return;
    }
    // This seed decides the order of a guest's hash maps.
    wasi.insecure_random_seed(u128::from_le_bytes(recorded.random()));
    wasi.secure_random(recorded.clone()).insecure_random(recorded);
}

impl Recorded {
    fn fill(&self, bytes: &mut [u8]) {
        self.0.tape().expect("only a link with a tape is connected").fill(bytes, |seed| rand::rng().fill_bytes(seed));
    }

    fn random<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }
}

impl HostWallClock for Recorded {
    fn resolution(&self) -> Duration {
        Duration::from_nanos(1)
    }

    fn now(&self) -> Duration {
        self.0.read_clock(Clock::Wall, self.0.wall_time())
    }
}

impl TryRng for Recorded {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(u32::from_le_bytes(self.random()))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(u64::from_le_bytes(self.random()))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        self.fill(bytes);
        Ok(())
    }
}
