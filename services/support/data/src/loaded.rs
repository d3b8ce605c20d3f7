//! [`Loaded`], a node's copy of a whole data set in memory.

use crate::pack::{Records, unpack};
use crate::store::BLOCKS_MAX;
use crate::{DataSet, Found};
use sdk::{Bytes, Cx, Result};
use std::sync::Arc;
use tokio::sync::Mutex;

/// A node's copy of a whole data set as a `T`. It is built on first use, and again when the data set has changed.
pub struct Loaded<T> {
    progress: Arc<Mutex<Progress<T>>>,
}

/// The progress of loading a data set. A large one may not load within one call's deadline, so each call continues
/// where the previous call stopped.
struct Progress<T> {
    version: Option<u64>,
    records: Records,
    /// The key at which reading continues, or `None` once all records are read.
    next: Option<String>,
    value: Option<Arc<T>>,
}

impl<T> Progress<T> {
    fn of(version: Option<u64>) -> Progress<T> {
        Progress { version, records: Records::new(), next: Some(String::new()), value: None }
    }
}

impl<T> Default for Loaded<T> {
    fn default() -> Loaded<T> {
        Loaded { progress: Arc::new(Mutex::new(Progress::of(None))) }
    }
}

impl<T: Send + Sync + 'static> Loaded<T> {
    /// Returns the in-memory copy, or `None` if the operator has not added the data set. The copy is looked up by its
    /// type, so each data set needs a distinct `T`.
    pub async fn get(
        cx: &Cx,
        set: &'static DataSet,
        build: fn(Vec<(String, Bytes)>) -> Result<T>,
    ) -> Result<Option<Found<Arc<T>>>> {
        let mut current = set.read(cx, "", 0).await?.info;
        let loaded = cx.node_context().resources().get_or_default::<Loaded<T>>();
        let mut progress = loaded.progress.clone().lock_owned().await;
        let info = loop {
            let version = current.as_ref().map(|info| info.version);
            if progress.version != version {
                *progress = Progress::of(version);
            }
            let Some(info) = current else { return Ok(None) };
            let Some(position) = &progress.next else { break info };
            let reply = set.read(cx, position, BLOCKS_MAX).await?;
            current = reply.info;
            if current.as_ref().map(|info| info.version) == version {
                let blocks: Option<Vec<Records>> = reply.blocks.iter().map(unpack).collect();
                progress.records.extend(blocks.ok_or_else(|| set.damaged())?.into_iter().flatten());
                progress.next = reply.next;
            }
        };
        if let Some(value) = &progress.value {
            return Ok(Some(Found::new(value.clone(), info)));
        }
        // The closure stores its own result, so the result is kept even if this call ends first.
        let finish = move || {
            let Progress { version, records, .. } = std::mem::replace(&mut *progress, Progress::of(None));
            let value = Arc::new(build(records)?);
            *progress = Progress { next: None, value: Some(value.clone()), ..Progress::of(version) };
            Ok(Some(Found::new(value, info)))
        };
        cx.compute(finish).await?
    }
}
