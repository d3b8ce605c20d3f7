//! The shutdown signal that all listeners share. It has two stages: the node first sends clients elsewhere, and then
//! stops.

use tokio::sync::watch;

/// The stage of the shutdown. It only moves forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Running,
    /// The node still answers all calls, but tells clients to use other nodes.
    Leaving,
    /// Work in flight is finished, and no new work starts.
    Stopping,
}

/// The sending side of the shutdown signal.
pub struct Stopper(watch::Sender<Step>);

/// The receiving side of the shutdown signal.
#[derive(Clone)]
pub struct Stop(watch::Receiver<Step>);

/// Creates a connected [`Stopper`] and [`Stop`].
pub fn channel() -> (Stopper, Stop) {
    let (tell, hear) = watch::channel(Step::Running);
    (Stopper(tell), Stop(hear))
}

impl Stopper {
    /// Signals that clients should move to other nodes. This node still answers their calls.
    pub fn leave(&self) {
        self.go(Step::Leaving);
    }

    pub fn stop(&self) {
        self.go(Step::Stopping);
    }

    fn go(&self, to: Step) {
        self.0.send_if_modified(|step| {
            let on = *step < to;
            *step = to.max(*step);
            on
        });
    }
}

impl Stop {
    pub fn is_leaving(&self) -> bool {
        *self.0.borrow() >= Step::Leaving
    }

    pub fn is_stopping(&self) -> bool {
        *self.0.borrow() == Step::Stopping
    }

    /// Waits until the node stops. Dropping the [`Stopper`] counts as a stop.
    pub async fn wait(&mut self) {
        let _ = self.0.wait_for(|step| *step == Step::Stopping).await;
    }

    /// Waits until the node starts to send clients elsewhere, or stops.
    pub async fn wait_to_leave(&mut self) {
        let _ = self.0.wait_for(|step| *step >= Step::Leaving).await;
    }
}
