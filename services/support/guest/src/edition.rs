//! The edition and the release of a version of code.

use crate::settings::Settings;
use sdk::screen::Sender;
use sdk::{Cx, Result};

impl Settings {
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
