//! `bank_worker CODE VERSION NODE` runs the accounts of [`tests::bank`], until it is killed or its input is closed.

use anyhow::{Context, Result};
use client::Client;
use client::actor::Actor;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tests::bank::worker::{Account, CODE};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let mut args = std::env::args().skip(1);
    CODE.store(args.next().context("CODE")?.parse()?, Ordering::Relaxed);
    let version = args.next().context("VERSION")?;
    let client = Client::connect(args.next().context("NODE")?).await?;
    if version == "1" { serve::<Account<1>>(client).await } else { serve::<Account<2>>(client).await }
}

async fn serve<A: Actor>(client: Client) -> Result<()> {
    let (open, closed) = tokio::sync::oneshot::channel::<()>();
    std::thread::spawn(move || {
        std::io::stdin().lines().for_each(drop);
        drop(open);
    });
    Ok(client.serve::<A>().concurrency(4).timeout(Duration::from_secs(3)).until(async { _ = closed.await }).await?)
}
