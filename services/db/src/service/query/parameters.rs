//! Refuses the parameters that make a query match more than its author expects. A null turns `code == $code` into a
//! test for a missing code, and an unused parameter is often a condition that was left out.

use super::optional;
use super::written::Uses;
use crate::api::BAD_QUERY;
use sdk::Result;
use serde_json::Value;
use service_support_query::syntax::Params;

/// Checks the parameters of a query that has been parsed without an error.
pub fn check(query: &str, params: &Params) -> Result<()> {
    if params.is_empty() {
        return Ok(());
    }
    let mut uses = Uses::of(query);
    // A condition that is left out uses its parameters, but needs no values.
    let decided = optional::decided(query, params);
    if decided != query {
        uses.need_values = Uses::of(&decided).need_values;
    }
    for (name, value) in params {
        let why = if !uses.parameters.contains(name.as_str()) {
            "is not used by the query".into()
        } else if value.is_null() && uses.need_values.contains(name.as_str()) {
            format!("is null. To find the records without a value, write FIELD is ${name}")
        } else if value.as_array().is_some_and(|items| items.contains(&Value::Null)) {
            "contains null. To find the records without a value, add: or FIELD == null".into()
        } else {
            continue;
        };
        return Err(BAD_QUERY.because(format!("params.{name}: {why}")));
    }
    Ok(())
}
