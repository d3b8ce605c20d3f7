//! The rule of an index, which decides which records end users find. It is read in the same query as the postings, so a
//! search never combines an old rule with new records.

use super::commands::check_name;
use super::query::{self, Query, Written};
use super::reindex;
use super::rows::{HEAD, head};
use crate::api::*;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use service_support_query::lint;

/// The text of the rule. An index that is closed to end users has no such row.
pub static READ_RULE: Row<String> = Row::new("read_rule");

pub fn set_rules(tx: &mut Tx, req: SetRulesRequest) -> Result<SetRulesResponse> {
    check_name(&req.index)?;
    if tx.get(&HEAD)?.is_none() {
        reindex::prepare(tx)?;
        tx.put(&HEAD, &Default::default())?;
    }
    let mut warnings = vec![];
    if req.read.trim().is_empty() {
        tx.delete(&READ_RULE)?;
    } else {
        if let Some(rule) = parse(&req.read, "")? {
            warnings = lint::warnings("read", &rule, |comparison| &comparison.path);
        }
        tx.put(&READ_RULE, &req.read)?;
    }
    Ok(SetRulesResponse { warnings })
}

pub fn read_rules(view: &View, _: ReadRulesRequest) -> Result<ReadRulesResponse> {
    head(view)?;
    Ok(ReadRulesResponse { read: view.get_or_default(&READ_RULE)? })
}

/// Returns the query for the records that `user` may read, or `None` if they may read all. A missing index gets the
/// same error as an index without a rule.
pub fn for_user(view: &View, user: &str) -> Result<Option<Query>> {
    let rule = view.need(&READ_RULE, NOT_ALLOWED, "no rule allows end users to search this index")?;
    Ok(parse(&rule, user)?.map(|written| query::compile_rule(&written, !user.is_empty())))
}

/// Parses a rule. Returns `None` for the rule that allows access to every record.
fn parse(rule: &str, user: &str) -> Result<Option<Written>> {
    if rule.trim().eq_ignore_ascii_case("true") {
        return Ok(None);
    }
    query::parse_rule(rule, user)
        .map(Some)
        // tidy: text because this only renames the field, which the released parser always calls `query`
        .map_err(|error| Error { detail: error.detail.replacen("query", "read", 1), ..error })
}
