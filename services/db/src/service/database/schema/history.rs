//! The `history` of a table's definition. [`history`](crate::service::database::history) keeps its entries.

use super::syntax::bad;
use sdk::prelude::*;
use serde_json::Value;
use std::time::Duration;

/// A year has the days of a leap year, so that a period which the law prescribes never ends early.
const YEAR: Duration = Duration::from_hours(366 * 24);
const KEEP_MIN: Duration = Duration::from_hours(1);
const YEARS_MAX: u32 = 100;

pub struct History {
    pub keep: Duration,
    /// The rule that admits end users. An empty one admits none.
    pub read: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with the keys `keep` and `read`")]
struct Written {
    keep: String,
    #[serde(default)]
    read: String,
}

impl History {
    pub fn parse(place: &str, written: &Value) -> Result<History> {
        let Written { keep, read } = Written::deserialize(written).map_err(|why| bad(place, why))?;
        let keep = match keep.strip_suffix('y') {
            Some(years) => years.trim().parse().ok().and_then(|years| YEAR.checked_mul(years)),
            None => sdk::settings::parse_duration(&keep),
        };
        let why = format!("must be hours, days or years from 1h to {YEARS_MAX}y, such as \"30d\" or \"7y\"");
        let keep = keep.filter(|keep| (KEEP_MIN..=YEAR * YEARS_MAX).contains(keep));
        Ok(History { keep: keep.ok_or_else(|| bad(&format!("{place}.keep"), why))?, read })
    }
}
