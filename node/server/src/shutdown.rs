//! The shutdown signal that all listeners share. It has two stages: the node first sends clients elsewhere, and then
//! stops.

use tokio::sync::watch;

/// How far it has come. It only goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Running,
    /// Everything is answered still, and callers are to go elsewhere.
    Leaving,
    /// Work in flight is finished, and no new work starts.
    Stopping,
}

/// Says it.
pub struct Stopper(watch::Sender<Step>);

/// Hears it.
#[derive(Clone)]
pub struct Stop(watch::Receiver<Step>);

/// A pair of them.
pub fn channel() -> (Stopper, Stop) {
    let (tell, hear) = watch::channel(Step::Running);
    (Stopper(tell), Stop(hear))
}

impl Stopper {
    /// Callers are to go elsewhere, while they are still answered here.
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

    /// Returns once the node stops; a stopper that is gone has stopped it.
    pub async fn wait(&mut self) {
        let _ = self.0.wait_for(|step| *step == Step::Stopping).await;
    }

    /// Returns once it leaves, or stops.
    pub async fn wait_to_leave(&mut self) {
        let _ = self.0.wait_for(|step| *step >= Step::Leaving).await;
    }
}
