//! The rules that say what end users may do with a table's records. The table's first part (the head) stores them.
//!
//! A rule is a query with `$user`. It is parsed on its own and combined with the caller's query as a syntax tree, so
//! that no query text can bypass it. For a caller who is not signed in, every comparison with `$user` is unknown.
//! [`guard`](super::guard) applies the rules to writes.

use crate::api::{inner::*, *};
use crate::service::query::{self, ALWAYS, Query, cache, terms, written};
use crate::service::record::stored;
use crate::service::table::head::TableState;
use crate::service::table::kind::Kind;
use crate::service::table::rules::{RULE_CHANGE, RULES, StoredRules};
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use sdk::{EndUser, Format};
use service_support_query::syntax::{Expr, Params};

/// Returns the only error with which end users are denied access. It is the same whether the table, a rule or a record
/// is missing, or a rule forbids the access.
pub fn not_allowed() -> Error {
    NOT_ALLOWED.because("no rule of the table allows this, or the table or the record does not exist")
}

/// Replaces the error for a table that does not exist with the error for a table without rules.
pub fn hide_table(error: Error) -> Error {
    if error.is(&NO_TABLE) || error.is(&NO_DATABASE) { not_allowed() } else { error }
}

/// Parses a rule for one user. An empty rule matches nothing.
pub fn parse(rule: &str, user: &str) -> Result<Query> {
    if rule.is_empty() {
        return Ok(query::NEVER);
    }
    cache::parsed(["standalone rule", user, rule], || query::parse_as(user, rule, &Params::new()))
}

/// Parses the condition of a request, without adding the read rule or simplifying the result. `user` is absent for an
/// ordinary token.
pub fn parse_asked(kind: Kind, id: &str, query: &str, params: &Params, user: Option<&str>) -> Result<Query> {
    if !id.is_empty() || query.trim().is_empty() {
        return query::parse(id, query, params);
    }
    let grammar = if kind == Kind::Database { "query" } else { "standalone query" };
    let values = if params.is_empty() { String::new() } else { stored::printed(params) };
    cache::parsed([grammar, query, &values].into_iter().chain(user), || match user {
        _ if kind == Kind::Database => terms::parse_query(query, params, user),
        Some(user) => query::parse_unsimplified(user, query, params),
        None => query::parse(id, query, params),
    })
}

/// Like [`parse_asked`], but a query applies beside an id too.
pub fn parse_joined(kind: Kind, id: &str, query: &str, params: &Params, user: Option<&str>) -> Result<Query> {
    let first = parse_asked(kind, id, query, params, user)?;
    Ok(if has_both(id, query) { Expr::All(vec![first, parse_asked(kind, "", query, params, user)?]) } else { first })
}

pub fn has_both(id: &str, query: &str) -> bool {
    !id.is_empty() && !query.trim().is_empty()
}

/// The warning for a query that [`parse_asked`] has left out.
pub const QUERY_IGNORED: &str = "query: is ignored, because the request has an id. Use db.Get to apply both";

/// Refuses the condition of a request if it is invalid, or if some node of the cluster could not parse it.
pub fn check_asked(cx: &Cx, table: &str, id: &str, query: &str, params: &Params, user: Option<&EndUser>) -> Result<()> {
    let asked = parse_asked(Kind::of(table), id, query, params, user.map(|user| &*user.id))?;
    if id.is_empty() {
        written::check_query(query, |format| cx.is_active(format))?;
    }
    query::check_supported(&asked, cx.is_active(Format::V5))
}

/// Returns the condition for the records that a request asks for and that its caller may read.
pub fn condition(id: &str, query: &str, bindings: &Bindings) -> Result<Query> {
    let user = bindings.reader.as_ref().map(|reader| &*reader.user);
    let parse_request = if bindings.joins_id_and_query { parse_joined } else { parse_asked };
    let asked = parse_request(Kind::Standalone, id, query, &bindings.params.0, user)?;
    match &bindings.reader {
        Some(Reader { user, rule, .. }) => Ok(query::simplify(Expr::All(vec![parse(rule, user)?, asked]))),
        None => Ok(asked),
    }
}

/// Returns whether the caller may read every record. `reader` is `None` if the caller uses an ordinary token instead of
/// being an end user.
pub fn reads_all(reader: Option<&Reader>) -> Result<bool> {
    reader.map_or(Ok(true), |reader| Ok(parse(&reader.rule, &reader.user)? == ALWAYS))
}

/// Returns an end user as a reader of a table with these rules, or `None` for an ordinary token.
pub fn reader(user: Option<&EndUser>, rules: Rules) -> Result<Option<Reader>> {
    match user {
        Some(_) if rules.read.is_empty() => Err(not_allowed()),
        user => Ok(user.map(|user| Reader::default().user(user.id.clone()).rule(rules.read))),
    }
}

/// Converts an end user to the `Reader` that the requests of a database carry.
pub fn database_reader(user: &EndUser) -> Reader {
    Reader::default().user(user.id.clone()).email(user.proved_email.clone())
}

/// If the reader has no rule yet, fills in the stored read rule, and returns whether it did so. It refuses the reader
/// if no read rule is stored, which is always the case outside the table's first part.
pub fn fill_in(view: &View, reader: Option<&mut Reader>) -> Result<bool> {
    let Some(reader) = reader.filter(|reader| reader.rule.is_empty()) else { return Ok(false) };
    reader.rule = view.get_or_default(&RULES)?.rules.read;
    if reader.rule.is_empty() { Err(not_allowed()) } else { Ok(true) }
}

/// Fails if the read rule has changed since the handler looked it up, and otherwise returns the version from which it
/// applies. Only a table's first part stores rules, so the check always passes in other parts.
pub fn check_current(view: &View, reader: Option<&Reader>) -> Result<i64> {
    let Some(reader) = reader else { return Ok(0) };
    match view.get(&RULES)? {
        Some(stored) if stored.rules.read != reader.rule => {
            Err(RULES_CHANGED.because("the table's read rule changed while the query ran: try again"))
        }
        stored => Ok(stored.map_or(0, |stored| stored.read_since)),
    }
}

pub fn store_rules(tx: &mut Tx, req: StoreRulesRequest) -> Result<Done> {
    let (mut state, mut stored) = (TableState::load(tx)?, tx.get_or_default(&RULES)?);
    // A new read rule is not logged for a table that was never written, because nobody can have read from it.
    if stored.rules.read != req.rules.read && state.head.version > 0 {
        stored.read_since = state.log_change(tx, RULE_CHANGE, "")?;
    }
    tx.put(&RULES, &StoredRules { rules: req.rules, ..stored })?;
    state.save(tx)
}
