//! Reads every row of a restored data directory in which no node is running.

use crate::bootstrap::formats;
use bytes::Bytes;
use std::ops::ControlFlow;
use std::path::Path;
use storage::data_dir::DataDir;
use storage::replica::keys;
use storage::state::rocks::{Presence, Rocks, Settings};
use storage::state::{Engine, Order};
use wire::ids::ReplicaId;

/// How many rows are read before yielding to other tasks, so that a signal is handled promptly.
const SLICE_ROWS: usize = 256;

/// Calls `visit` with the key and the value of each row of each group, and stops at its first error.
pub async fn rows(data: &Path, mut visit: impl FnMut(&[u8], Bytes) -> Result<(), String>) -> Result<(), String> {
    let folder = DataDir::open(data, formats::known()).map_err(|why| why.to_string())?;
    let engine =
        Rocks::open(&folder.state(), Presence::MustExist, &Settings::default()).map_err(|why| why.to_string())?;
    let (mut next, end) = (Some(keys::all_rows(ReplicaId(0)).start), keys::all_rows(ReplicaId(u64::MAX)).end);
    while let Some(from) = next.take() {
        let (mut count, mut read, mut visited) = (0, Ok(()), Ok(()));
        engine.view(&mut |view| {
            read = view.visit(&from[..]..&end[..], Order::Ascending, &mut |key, value| {
                count += 1;
                if count > SLICE_ROWS {
                    next = Some(Bytes::copy_from_slice(key));
                    return ControlFlow::Break(());
                }
                visited = visit(&key[keys::ROWS_PREFIX..], Bytes::copy_from_slice(value));
                if visited.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            });
        });
        read.map_err(|why| why.to_string()).and(visited)?;
        tokio::task::yield_now().await;
    }
    Ok(())
}
