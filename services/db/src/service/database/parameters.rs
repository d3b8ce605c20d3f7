//! Finds the parameters that make a query match more than its author expects. A null turns `code == $code` into a test
//! for a missing code, and an unused parameter is often a condition that was left out.

use super::schema::Schema;
use crate::api::BAD_QUERY;
use crate::service::query::written::Uses;
use sdk::Result;
use serde_json::Value;
use service_support_query::syntax::Params;

const WARNINGS_MAX: usize = 10;

/// Returns the warnings about the parameters of a valid query, or the first as an error if the database refuses them.
pub fn check(schema: &Schema, query: &str, params: &Params) -> Result<Vec<String>> {
    let problems = problems(query, params);
    match problems.first() {
        Some(first) if schema.policy.refuses_null_params => Err(BAD_QUERY.because(first.clone())),
        _ => Ok(problems),
    }
}

pub fn problems(query: &str, params: &Params) -> Vec<String> {
    if params.is_empty() {
        return vec![];
    }
    let uses = Uses::of(query);
    let problem = |(name, value): (&String, &Value)| {
        let why = if !uses.parameters.contains(name.as_str()) {
            "is not used by the query".into()
        } else if value.is_null() && uses.need_values.contains(name.as_str()) {
            format!("is null. To find the records without a value, write FIELD is ${name}")
        } else if value.as_array().is_some_and(|items| items.contains(&Value::Null)) {
            "contains null. To find the records without a value, add: or FIELD == null".into()
        } else {
            return None;
        };
        Some(format!("params.{name}: {why}"))
    };
    params.iter().filter_map(problem).take(WARNINGS_MAX).collect()
}
