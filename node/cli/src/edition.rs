//! The option `--edition` of the commands that deploy code.

use clap::Args;
use serde_json::Value;
use wire::Edition;

#[derive(Args, Default)]
pub struct EditionOption {
    /// The edition, 2026 or 2027, which selects the code's defaults [default: its current one, or else 2026]
    #[arg(long, value_name = "YEAR")]
    edition: Option<Edition>,
}

impl EditionOption {
    pub fn year(&self) -> Option<i32> {
        self.edition.map(Edition::year)
    }

    pub fn add_to(&self, mut request: Value) -> Value {
        if let Some(year) = self.year() {
            request["edition"] = year.into();
        }
        request
    }
}
