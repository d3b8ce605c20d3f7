//! Parses a limit. Limits are stored as they were written, so every later release must accept what this one does.

use std::time::Duration;
use wire::limits::Bound;

const LIMITS_MAX: usize = 4;
const TEXT_BYTES_MAX: usize = 128;
const TEXT: Bound = Bound::bytes(0, TEXT_BYTES_MAX);
/// The number and length of one subject's limits.
pub const LIMITS: Bound = Bound::items(0, LIMITS_MAX).each(&TEXT);

const DAY_SECONDS: u64 = 86_400;
const UNITS: [(char, u64); 4] = [('s', 1), ('m', 60), ('h', 3600), ('d', DAY_SECONDS)];
const FORM: &str = "write a limit like \"20/h per user\", \"5/10m per address\" or \"200/d\"";

pub struct Limit {
    pub most: u64,
    pub period: Duration,
    pub per: Per,
}

/// Whose usage is counted together.
#[derive(Clone, Copy, PartialEq)]
pub enum Per {
    User,
    Address,
    Total,
}

/// Explains the first mistake in the limits of one subject.
pub fn check(limits: &[String]) -> Result<(), String> {
    if limits.len() > LIMITS_MAX {
        return Err(format!("give at most {LIMITS_MAX} limits"));
    }
    limits.iter().try_for_each(|text| Limit::parse(text).map(drop))
}

impl Limit {
    pub fn parse(text: &str) -> Result<Limit, String> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(format!("a limit has at most {TEXT_BYTES_MAX} bytes"));
        }
        let bad = |why: &str| format!("{text:?} is not valid: {why}");
        let (rate, per) = match text.split(' ').collect::<Vec<_>>()[..] {
            [rate] => (rate, Per::Total),
            [rate, "per", "user"] => (rate, Per::User),
            [rate, "per", "address"] => (rate, Per::Address),
            _ => return Err(bad(FORM)),
        };
        let (most, period) = rate.split_once('/').ok_or_else(|| bad(FORM))?;
        let most = positive(most).ok_or_else(|| bad("the count must be a whole number from 1 to 4294967295"))?;
        let seconds = seconds(period).ok_or_else(|| bad("the period must be s, m, h, d, or a multiple such as 10m"))?;
        if seconds > 31 * DAY_SECONDS {
            return Err(bad("the period can be at most 31d"));
        }
        Ok(Limit { most, period: Duration::from_secs(seconds), per })
    }
}

fn seconds(period: &str) -> Option<u64> {
    let (multiple, unit) = UNITS.iter().find_map(|&(letter, unit)| Some((period.strip_suffix(letter)?, unit)))?;
    if multiple.is_empty() { Some(unit) } else { Some(positive(multiple)? * unit) }
}

fn positive(digits: &str) -> Option<u64> {
    digits.parse::<u32>().ok().filter(|number| *number > 0).map(u64::from)
}
