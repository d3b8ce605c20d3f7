//! A sign of life on a terminal, for whatever takes more than a second and has no measure of its progress.

use std::io::{IsTerminal, Write, stderr};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const SHOWN_AFTER: Duration = Duration::from_secs(1);
const TURN_EVERY: Duration = Duration::from_millis(120);
const CLEAR_LINE: &str = "\r\x1b[K";

/// Turns until it is dropped, and leaves nothing on the screen. Print nothing meanwhile.
pub struct Spinner(Option<(Sender<()>, JoinHandle<()>)>);

impl Spinner {
    /// On a thread of its own: what it stands for may block.
    pub fn start(what: &'static str) -> Spinner {
        Spinner(stderr().is_terminal().then(|| {
            let (stop, stopped) = channel();
            (stop, std::thread::spawn(move || turn(what, &stopped)))
        }))
    }
}

fn turn(what: &str, stopped: &Receiver<()>) {
    let (began, goes_on) = (Instant::now(), |time| stopped.recv_timeout(time) == Err(RecvTimeoutError::Timeout));
    if goes_on(SHOWN_AFTER) {
        for frame in "|/-\\".chars().cycle().take_while(|_| goes_on(TURN_EVERY)) {
            let _ = write!(stderr(), "{CLEAR_LINE}{frame} {what}, {} s", began.elapsed().as_secs());
        }
        let _ = write!(stderr(), "{CLEAR_LINE}");
    }
}

impl Drop for Spinner {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}
