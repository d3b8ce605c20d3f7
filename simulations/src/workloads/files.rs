//! Clients overwrite files while others read them. Every read returns a complete version that is no older than one seen
//! before.

use super::{must_succeed, violation};
use crate::run::Run;
use futures::future::try_join;
use services::file::{ReadRequest, Record, SaveRequest};
use std::sync::atomic::{AtomicU64, Ordering};

const PATH: &str = "/a.txt";
const PROJECT: &str = "p";
/// The file size. It is far less than one piece of a blob (large files are stored in pieces), because a whole piece
/// fits into the log only with [`crate::cluster::Plan::roomy`].
const BYTES: u64 = 6_000;

pub async fn run(run: Run) -> Result<(), String> {
    // The newest version whose save was acknowledged.
    let saved = AtomicU64::new(0);
    put(&run, content(0)).await?;
    try_join(write(&run, &saved), read(&run, &saved)).await?;
    let last = read_version(&run, saved.load(Ordering::Relaxed)).await?;
    if last == saved.load(Ordering::Relaxed) { Ok(()) } else { violation(format!("version {last} was never saved")) }
}

/// Saves a few files of two pieces each. Each is read while it replaces the previous one, and again afterwards.
pub async fn pieces(run: Run) -> Result<(), String> {
    let large = |n: u64| n.to_string().repeat(sdk::blob::PIECE_BYTES + 100);
    put(&run, large(0)).await?;
    for n in (1..4).take_while(|_| run.goes_on()) {
        let ((), meanwhile) = try_join(put(&run, large(n)), get(&run)).await?;
        if meanwhile != large(n - 1) && meanwhile != large(n) {
            return violation(format!(
                "a read during the save of version {n} returned neither it nor the previous one"
            ));
        }
        run.pause(4000).await;
        if get(&run).await? != large(n) {
            return violation(format!("version {n} was saved, but a read returned different content"));
        }
    }
    Ok(())
}

async fn write(run: &Run, saved: &AtomicU64) -> Result<(), String> {
    while run.goes_on() {
        let next = saved.load(Ordering::Relaxed) + 1;
        put(run, content(next)).await?;
        saved.store(next, Ordering::Relaxed);
        run.pause(600).await;
    }
    Ok(())
}

async fn read(run: &Run, saved: &AtomicU64) -> Result<(), String> {
    while run.goes_on() {
        read_version(run, saved.load(Ordering::Relaxed)).await?;
        run.pause(400).await;
    }
    Ok(())
}

/// Returns the content of version `n`, which is that number repeated many times.
fn content(n: u64) -> String {
    format!("{n} ").repeat((BYTES / 4 + n * 37 % BYTES) as usize / 2)
}

async fn put(run: &Run, content: String) -> Result<(), String> {
    let file = Record { project: PROJECT.into(), path: PATH.into(), content, ..Default::default() };
    must_succeed("a file", run.client(run.account()).call(SaveRequest { file, ..Default::default() }).await).map(drop)
}

async fn get(run: &Run) -> Result<String, String> {
    let client = run.client(run.account());
    let read = client.call(ReadRequest { project: PROJECT.into(), path: PATH.into() }).await;
    Ok(must_succeed("a read", read)?.file.content)
}

/// Reads the file and returns its version. The file must be complete and no older than `floor`.
async fn read_version(run: &Run, floor: u64) -> Result<u64, String> {
    let found = get(run).await?;
    let n = found.split(' ').next().and_then(|word| word.parse().ok()).unwrap_or(u64::MAX);
    if n == u64::MAX || found != content(n) {
        return violation(format!("a file of {} bytes is corrupt: it begins with {:.20}", found.len(), found));
    }
    if n < floor { violation(format!("read version {n} after version {floor} was saved")) } else { Ok(n) }
}
