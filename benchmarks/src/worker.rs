//! The Rust worker of the cases `worker`, `workers4`, `serve` and `serve4`. The benchmark starts copies of itself
//! to run it.

use anyhow::Result;
use client::Client;
use client::actor::{Actor, Class, Context, Failure, Handle, Message, Methods};
use client::service::Endpoint;
use serde::{Deserialize, Serialize};
use std::hint::black_box;

/// The first argument that makes this program run as a worker. The node's address and the concurrency follow.
pub const FLAG: &str = "--serve-actors";
/// The same for a worker that serves the endpoints of [`PACKAGE`].
pub const ENDPOINTS_FLAG: &str = "--serve-endpoints";
pub const PACKAGE: &str = "my-workers";
/// The file in a worker's directory that holds its token.
pub const TOKEN_FILE: &str = "token";
/// This many steps take about 10 ms in a release build.
const STEPS: u32 = 4_000_000;

#[derive(Default, Serialize, Deserialize)]
struct Counter {
    count: i64,
}

#[derive(Deserialize)]
struct Add(i64);

#[derive(Deserialize)]
struct Compute;

impl Class for Counter {
    const NAME: &str = "Counter";
}

impl Message<Counter> for Add {
    const METHOD: &str = "add";
    type Reply = i64;
}

impl Message<Counter> for Compute {
    const METHOD: &str = "compute";
    type Reply = i64;
}

impl Actor for Counter {
    fn methods() -> Methods<Self> {
        Methods::new().with::<Add>().with::<Compute>()
    }
}

impl Handle<Add> for Counter {
    async fn handle(&mut self, Add(amount): Add, _: &mut Context<Self>) -> Result<i64, Failure> {
        self.count += amount;
        Ok(self.count)
    }
}

impl Handle<Compute> for Counter {
    async fn handle(&mut self, _: Compute, _: &mut Context<Self>) -> Result<i64, Failure> {
        compute();
        self.count += 1;
        Ok(self.count)
    }
}

#[derive(Deserialize)]
struct Ping;

#[derive(Serialize)]
struct Done {
    done: bool,
}

impl Endpoint for Ping {
    const NAME: &str = "Ping";
    type Reply = Done;
}

impl Endpoint for Compute {
    const NAME: &str = "Compute";
    type Reply = Done;
}

fn compute() {
    black_box((0..STEPS).fold(1_u64, |x, _| black_box(x.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ (x >> 29))));
}

pub async fn serve(flag: &str, node: &str, concurrency: usize) -> Result<()> {
    let client = Client::builder().node(node).token(std::fs::read_to_string(TOKEN_FILE)?).connect().await?;
    if flag == FLAG {
        return Ok(client.serve::<Counter>().concurrency(concurrency).await?);
    }
    let worker = client.service(PACKAGE).serve().handle(|_: Ping, _| async { Ok(Done { done: true }) });
    let worker = worker.handle(|_: Compute, _| async {
        compute();
        Ok(Done { done: true })
    });
    Ok(worker.concurrency(concurrency).await?)
}
