//! What a step's row and the journal of its attempts tell each other.

use sdk::prelude::*;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Retries {
    /// Whether a payment makes it unsafe to repeat the last attempt afresh.
    pub has_paid: bool,
    /// What an attempt has done that the author may not expect, such as leaving a refund in place.
    pub warning: String,
    /// If the run's last retry asks for an empty journal, a number that no earlier retry has had. Otherwise it is 0.
    pub empty_for: u32,
    /// Whether that retry may repeat a payment.
    pub is_forced: bool,
}

impl Retries {
    /// Adds what a further attempt has reported.
    pub fn followed_by(&self, reported: Retries) -> Retries {
        let warning = if reported.warning.is_empty() { self.warning.clone() } else { reported.warning };
        Retries { has_paid: reported.has_paid, warning, ..*self }
    }
}
