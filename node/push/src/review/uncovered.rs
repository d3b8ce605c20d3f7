//! Finds the files that lose the rule which keeps them private. Without a rule, a picture or a public object has a URL
//! that anybody can open.

use crate::api::calls::Reader;
use crate::api::endpoint::{Both, ByPrefix, Limit};
use crate::api::settings;
use crate::model::file::dotted;
use crate::model::step::Step;

/// If a prefix has this many files before its first variable, one of them is assumed to match it.
const LISTED_MAX: usize = 1000;

pub fn objections(api: &Reader, step: &Step) -> Vec<String> {
    let entry = &step.entry;
    let is_covered = |prefix: &str| entry.canonical.file_rules().keys().any(|wider| covers(wider, prefix));
    let has_files = |prefix: &str| {
        let before_variable = prefix.split('$').next().unwrap_or_default().to_string();
        let request = Both(ByPrefix::from(before_variable), Limit { limit: LISTED_MAX as u32 });
        let Ok(files) = api.list_at_least(settings::files(entry.kind), request, LISTED_MAX) else { return true };
        files.len() >= LISTED_MAX || files.iter().any(|file| covers(prefix, &file.name))
    };
    let closed = entry.old().file_rules().iter().filter(|(_, rule)| step.is_change() && *rule.read != "anybody");
    let uncovered = closed.filter(|(prefix, _)| !is_covered(prefix) && has_files(prefix));
    let describe = |(prefix, _)| {
        format!(
            "{}: without the rule for {prefix:?}, anybody can open those of its files that were stored as public. Keep that \
             prefix with read = \"\", or delete its files",
            dotted(&entry.path)
        )
    };
    uncovered.map(describe).collect()
}

/// Returns whether `prefix`, which may be a whole name, lies below `wider`.
fn covers(wider: &str, prefix: &str) -> bool {
    let mut segments = prefix.split_terminator('/');
    wider.split_terminator('/').all(|wanted| segments.next().is_some_and(|it| it == wanted || wanted.starts_with('$')))
}
