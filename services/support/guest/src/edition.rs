//! The edition and the release of a version of code, and the rules that follow from the edition.
//!
//! Nothing else that runs code compares editions. The rules of the JavaScript runtime are in `wasm/prelude/edition.js`.

use crate::settings::Settings;
use sdk::screen::Sender;
use sdk::{Cx, Result};

/// What an edition decides about code. The default is the rules of edition 2026.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rules {
    /// A run executes one version, and moves to another only after a check of its history.
    pub pins_runs: bool,
    /// After a cancellation, everything in a run throws that is not marked with `cancellable: false`.
    pub cancellation_persists: bool,
    /// A run's wait is open until its signal or timeout, whatever happens to its promise.
    pub waits_stay_open: bool,
    /// A resumed retry never overwrites a later edit, and a failure that a payment has followed is final.
    pub guards_retries: bool,
    /// Steps and triggers are retried for hours, and failed runs stay until somebody resolves them.
    pub outlasts_outages: bool,
    /// A value or work that would be lost is an error, instead of a line in the log.
    pub refuses_losses: bool,
    /// A visitor who sends a credential must use an `Idempotency-Key` that cannot be guessed.
    pub refuses_guessable_keys: bool,
    /// A function with a topic or a schedule has no public URL unless it asks for one.
    pub triggers_are_private: bool,
}

impl Rules {
    /// Returns the rules of a stored edition, in which 0 stands for the default.
    pub const fn of(year: i32) -> Rules {
        let since_2027 = year >= wire::Edition::E2027.year();
        Rules {
            pins_runs: since_2027,
            cancellation_persists: since_2027,
            waits_stay_open: since_2027,
            guards_retries: since_2027,
            outlasts_outages: since_2027,
            refuses_losses: since_2027,
            refuses_guessable_keys: since_2027,
            triggers_are_private: since_2027,
        }
    }
}

impl Settings {
    /// Returns the rules of this version's edition.
    #[doc(hidden)]
    pub fn rules(&self) -> Rules {
        Rules::of(self.edition)
    }

    /// Applies the fields `edition` and `release` of a deployment. Without an edition, both stay as they are.
    #[doc(hidden)]
    pub fn set_edition(&mut self, cx: &Cx, year: i32, release: &str) -> Result<()> {
        let edition = Sender::parse(year, release)?.edition;
        edition.check_format(|format| cx.is_active(format))?;
        if edition != wire::Edition::default() {
            (self.edition, self.release) = (year, release.into());
        } else if year != 0 {
            // The default is stored as 0, so that older nodes can read the settings.
            (self.edition, self.release) = (0, String::new());
        }
        Ok(())
    }

    /// Returns what the version's calls say about their sender.
    pub(crate) fn sender(&self) -> Result<Sender> {
        Sender::parse(self.edition, &self.release)
    }
}
