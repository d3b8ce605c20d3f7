//! A spinner shows on a terminal that the command is still working. It appears only after one second.

use indicatif::{ProgressBar, ProgressState, ProgressStyle};
use std::fmt::Write;
use std::time::Duration;

const SHOWN_AFTER: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(120);
const FRAMES: [char; 4] = ['|', '/', '-', '\\'];

/// Spins until it is dropped, and then clears its line. Do not print while it exists.
pub struct Spinner(ProgressBar);

impl Spinner {
    /// Starts a spinner on its own thread, so the caller may block.
    pub fn start(activity: &'static str) -> Spinner {
        let line = move |state: &ProgressState, out: &mut dyn Write| {
            let elapsed = state.elapsed();
            if elapsed >= SHOWN_AFTER {
                let frame = FRAMES[(elapsed.as_millis() / TICK.as_millis()) as usize % FRAMES.len()];
                let _ = write!(out, "{frame} {activity}, {} s", elapsed.as_secs());
            }
        };
        let style = ProgressStyle::with_template("{line}").expect("the template is valid").with_key("line", line);
        let bar = ProgressBar::new_spinner().with_style(style);
        if !bar.is_hidden() {
            bar.enable_steady_tick(TICK);
        }
        Spinner(bar)
    }
}

impl Drop for Spinner {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}
