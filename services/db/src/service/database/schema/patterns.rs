//! Limits the memory of compiled patterns.
//!
//! A counted repetition is compiled as that many copies, and a class such as `\p{L}` is large. A pattern for a name can
//! therefore need several MiB. Those above [`SMALL_BYTES`] share a budget.

use jsonschema::{Draft, PatternOptions, ValidationOptions};
use serde_json::json;

const SMALL_BYTES: usize = 1 << 20;
pub const BYTES_MAX: usize = 16 << 20;
const TOTAL_BYTES_MAX: usize = 64 << 20;
const REMEDY: &str = "Replace counts such as {1,500} with + or *, and limit the length with maxLength";

/// Returns the options of a validator whose patterns run in linear time, and take at most `bytes_max` each.
pub fn options<'a>(bytes_max: usize) -> ValidationOptions<'a> {
    let patterns = PatternOptions::regex().size_limit(bytes_max).dfa_size_limit(SMALL_BYTES);
    jsonschema::options().with_draft(Draft::Draft202012).offline().with_pattern_options(patterns)
}

/// The memory that the large patterns of one database or one interface take.
#[derive(Default)]
pub struct PatternBudget {
    bytes: usize,
}

impl PatternBudget {
    /// Adds a pattern of one schema, or says why it is refused.
    pub fn add(&mut self, pattern: &str) -> Result<(), String> {
        let mut sizes = std::iter::successors(Some(SMALL_BYTES), |size| (*size < BYTES_MAX).then_some(size * 2));
        let Some(size) = sizes.find(|size| compiles(pattern, *size)) else {
            let why = match compiles(&with_counts_of_one(pattern), BYTES_MAX) {
                true => format!("needs more than {} MiB once it is compiled. {REMEDY}", BYTES_MAX >> 20),
                false => "is not a valid regex, or has look-around or a backreference".into(),
            };
            return Err(format!("the pattern {pattern:.100} {why}"));
        };
        self.bytes += if size > SMALL_BYTES { size } else { 0 };
        if self.bytes > TOTAL_BYTES_MAX {
            let most = TOTAL_BYTES_MAX >> 20;
            return Err(format!("with {pattern:.100}, the compiled patterns need more than {most} MiB. {REMEDY}"));
        }
        Ok(())
    }
}

fn compiles(pattern: &str, bytes_max: usize) -> bool {
    options(bytes_max).build(&json!({ "pattern": pattern })).is_ok()
}

/// Replaces each count such as `{1,500}` with `{1}`, which leaves only the mistakes of syntax.
fn with_counts_of_one(pattern: &str) -> String {
    let shorten = |part: &str| match part.split_once('}') {
        Some((count, rest)) if count.bytes().all(|byte| byte.is_ascii_digit() || byte == b',') => format!("1}}{rest}"),
        _ => part.into(),
    };
    pattern.split('{').map(shorten).collect::<Vec<_>>().join("{")
}
