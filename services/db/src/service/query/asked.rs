//! The condition that a request asks for: its `id`, its `query` and its parameters, without any rule.

use super::{Query, cache, optional, parameters, terms};
use crate::service::record::stored;
use crate::service::table::kind::Kind;
use sdk::Result;
use service_support_query::syntax::{Expr, Params};

/// Parses the condition without simplifying it. `user` is absent for an ordinary token.
pub fn parse(kind: Kind, id: &str, query: &str, params: &Params, user: Option<&str>) -> Result<Query> {
    let by_id = (!id.is_empty()).then(|| super::has_id(id));
    if query.trim().is_empty() {
        return Ok(by_id.unwrap_or(super::ALWAYS));
    }
    let grammar = if kind == Kind::Database { "query" } else { "standalone query" };
    let values = if params.is_empty() { String::new() } else { stored::printed(params) };
    let parsed = cache::parsed([grammar, query, &values].into_iter().chain(user), || match kind {
        Kind::Database => terms::parse_query(query, params, user),
        Kind::Standalone => super::parse(query, params),
    })?;
    Ok(match by_id {
        Some(by_id) => Expr::All(vec![by_id, parsed]),
        None => parsed,
    })
}

/// Like [`parse`], for a request that only reads. Such a request may have [optional] filters.
pub fn of_read(kind: Kind, id: &str, query: &str, params: &Params, user: Option<&str>) -> Result<Query> {
    parse(kind, id, &optional::decided(query, params), params, user)
}

/// Refuses the invalid query of a read, and [parameters] that would widen it.
pub fn check(kind: Kind, query: &str, params: &Params, user: Option<&str>) -> Result<()> {
    of_read(kind, "", query, params, user)?;
    parameters::check(query, params)
}
