//! The rule of an index, which decides which records end users find. It is read in the same query as the postings, so a
//! search never combines an old rule with new records.

use super::api::*;
use super::commands::{HEAD, check_name, head};
use super::query::{self, Query};
use super::reindex;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;

/// The text of the rule. A closed index has no such row.
pub static READ_RULE: Row<String> = Row::new("read_rule");

pub fn set_rules(tx: &mut Tx, req: SetRulesRequest) -> Result<SetRulesResponse> {
    check_name(&req.index)?;
    if tx.get(&HEAD)?.is_none() {
        reindex::prepare(tx)?;
        tx.put(&HEAD, &Default::default())?;
    }
    if req.read.trim().is_empty() {
        tx.delete(&READ_RULE)?;
    } else {
        compile(&req.read, "")?;
        tx.put(&READ_RULE, &req.read)?;
    }
    Ok(SetRulesResponse {})
}

pub fn read_rules(view: &View, _: ReadRulesRequest) -> Result<ReadRulesResponse> {
    head(view)?;
    Ok(ReadRulesResponse { read: view.get_or_default(&READ_RULE)? })
}

/// Returns the query for the records that `user` may read, or `None` if they may read all. An index that does not exist
/// gets the same error as a closed one.
pub fn for_user(view: &View, user: &str) -> Result<Option<Query>> {
    compile(&view.need(&READ_RULE, NOT_ALLOWED, "no rule opens this index to end users")?, user)
}

fn compile(rule: &str, user: &str) -> Result<Option<Query>> {
    if rule.trim().eq_ignore_ascii_case("true") {
        return Ok(None);
    }
    let written = query::parse_rule(rule, user)
        .map_err(|error| Error { detail: error.detail.replacen("query", "read", 1), ..error })?;
    Ok(Some(query::compile_rule(&written, !user.is_empty())))
}
