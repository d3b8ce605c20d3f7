//! Limits how many bulk messages a node hands over at a time. A burst of them would otherwise take all of the node's
//! job slots, and all connections that the provider allows, while urgent messages fail.

use sdk::prelude::*;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const SENDING_MAX: usize = 16;
/// So many further jobs wait in memory. The others are postponed.
const WAITING_MAX: usize = 64;
/// The longest postponement doubles with each attempt, from two seconds to about 17 minutes.
const DOUBLINGS_MAX: u32 = 10;

struct Queue {
    places: Arc<Semaphore>,
    turns: Arc<Semaphore>,
}

impl Default for Queue {
    fn default() -> Queue {
        let places = Arc::new(Semaphore::new(SENDING_MAX + WAITING_MAX));
        Queue { places, turns: Arc::new(Semaphore::new(SENDING_MAX)) }
    }
}

/// Waits for the job's turn, which lasts until the result is dropped. The error postpones the job.
pub async fn take_turn(job: &Job) -> Result<[OwnedSemaphorePermit; 2]> {
    let node = job.node_context();
    let queue = node.resources().get_or_default::<Queue>();
    let Ok(place) = queue.places.clone().try_acquire_owned() else {
        let longest_ms = 1000_u64 << job.attempt().min(DOUBLINGS_MAX);
        return Err(job.postpone(Duration::from_millis(u64::from_le_bytes(node.random()) % longest_ms)));
    };
    let turn = queue.turns.clone().acquire_owned().await.expect("the semaphore is never closed");
    Ok([place, turn])
}
