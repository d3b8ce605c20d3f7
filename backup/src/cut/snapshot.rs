//! Keeps one view of a replica's rows for as long as a backup reads it.

use std::ops::ControlFlow;
use std::sync::mpsc;
use storage::replica::ReplicaStore;
use storage::state::{Batch, Engine, Memory, Op, View};
use tokio::sync::oneshot;
use wire::ids::Index;

/// How a view is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Snapshots {
    /// A dedicated thread keeps the storage engine's view open. It also compresses and encrypts, outside the async
    /// runtime.
    OnThreads,
    /// The rows are copied into memory. This is for simulations, which have no threads.
    Copied,
}

type Job = Box<dyn FnOnce(&dyn View) + Send>;

/// The rows of a replica at one applied index. Dropping it releases the view.
pub(super) enum Snapshot {
    OnThread(mpsc::Sender<Job>),
    Copied(Box<Memory>),
}

impl Snapshot {
    /// Returns the snapshot and its applied index.
    pub(super) async fn take(store: ReplicaStore, how: Snapshots) -> Result<(Snapshot, Index), String> {
        if how == Snapshots::Copied {
            return copy(&store).map_err(|error| error.to_string());
        }
        let ((taken, index), (jobs, inbox)) = (oneshot::channel(), mpsc::channel::<Job>());
        let serve = move || {
            store.view(|rows| {
                let _ = taken.send(rows.state().applied);
                inbox.iter().for_each(|job| job(rows));
                Ok(())
            })
        };
        std::thread::Builder::new().name("backup".into()).spawn(serve).map_err(|error| error.to_string())?;
        Ok((Snapshot::OnThread(jobs), index.await.map_err(|_| "the replica cannot be read")?))
    }

    pub(super) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn View) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let (done, result) = oneshot::channel();
        let job: Job = Box::new(move |rows| _ = done.send(read(rows)));
        match self {
            Snapshot::OnThread(jobs) => _ = jobs.send(job),
            Snapshot::Copied(engine) => {
                let mut job = Some(job);
                engine.view(&mut |rows| job.take().into_iter().for_each(|job| job(rows)));
            }
        }
        result.await.map_err(|_| "the thread that reads the replica has failed")?
    }
}

fn copy(store: &ReplicaStore) -> Result<(Snapshot, Index), storage::replica::Error> {
    store.view(|rows| {
        let (engine, mut ops) = (Memory::new(), Vec::new());
        rows.visit_all(&mut |key, value| {
            ops.push(Op::Put { key: key.to_vec().into(), value: value.to_vec().into() });
            ControlFlow::Continue(())
        })?;
        engine.write(Batch { ops })?;
        Ok((Snapshot::Copied(Box::new(engine)), rows.state().applied))
    })
}
