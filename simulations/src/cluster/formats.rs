//! Makes the end of an upgrade last for a whole run: each node's services see format 5 or the newest format, at random.

use crate::run::RunState;
use cluster::meta::Meta;
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::sync::watch;
use wire::{Format, Formats};

thread_local! {
    static IS_MIXED: Cell<bool> = const { Cell::new(false) };
}

/// Lets the nodes of the simulations in `run` disagree about the active format.
pub(crate) fn mixed<T>(run: impl FnOnce() -> T) -> T {
    IS_MIXED.set(true);
    let result = run();
    IS_MIXED.set(false);
    result
}

/// Within [`mixed`], keeps changing the format in one router's copy of the metadata.
pub(super) fn vary(runtime: &Runtime, meta: watch::Sender<Arc<Meta>>, run: Arc<RunState>) {
    if IS_MIXED.get() {
        runtime.spawn(async move {
            loop {
                let active = if run.between(0, 1) == 0 { Format::V5 } else { Formats::KNOWN.newest };
                meta.send_modify(|meta| Arc::make_mut(meta).active = active);
                // tidy: sleep because a node keeps its view for some virtual time
                tokio::time::sleep(Duration::from_millis(run.between(50, 2000))).await;
            }
        });
    }
}
