//! `TryRule`, which evaluates a rule for a given user with the code that judges that user's calls, and writes nothing.

use super::{conditions, permissions};
use crate::api::*;
use crate::service::database::integrity::fields;
use crate::service::database::limits::{READ_BUDGET, explained};
use crate::service::database::schema::catalog;
use crate::service::database::schema::resolver::{Author, Resolver};
use crate::service::query::rule::User;
use crate::service::query::{self};
use crate::service::record::document::Document;
use sdk::prelude::*;
use serde_json::{Map, Value};

pub fn try_rule(view: &View, req: TryRuleRequest) -> Result<TryRuleResponse> {
    match evaluate(view, &req) {
        Ok(reply) => Ok(reply),
        Err(error) if error.is(&BAD_QUERY) => Err(BAD_RULE.because(query::released_text::at_field(&error, "rule"))),
        Err(error) => Err(explained(error, false)),
    }
}

fn evaluate(view: &View, req: &TryRuleRequest) -> Result<TryRuleResponse> {
    let schema = catalog::load_for(view, &req.table)?;
    let table = catalog::defined(view, &schema, &req.table)?;
    let (user, mut budget) = (User { id: req.user.clone(), email: req.email.to_lowercase() }, READ_BUDGET);
    let mut resolver = Resolver::new(&schema, view.now(), Author::NewSchema);
    resolver.at("rule", BAD_RULE).query(&table.name, permissions::parse(&schema, &req.rule, &user)?)?;
    let warnings = conditions::warnings(&resolver.findings)?;
    let judge = |record: &JsonObject| {
        let mut given = Write::default().record(record.clone());
        table.ids_as_text(&mut given.record.0);
        let write = table.declared.write(&given, || Ok(None))?;
        let mut data = write.record.0.clone();
        if req.is_new {
            data = fields::requested(table, None, &write)?;
            fields::stamp(table, None, &write.record.0, &mut data, Some(&user), view.now());
        }
        permissions::allows(view, &schema, &user, (&table.name, &req.rule), document(data).object(), &mut budget)
    };
    Ok(TryRuleResponse { allowed: req.records.iter().map(judge).collect::<Result<_>>()?, warnings })
}

/// Builds a document whose id comes from `_id` or `id`, as in a reply of `Read`. A record without an id gets a
/// placeholder UUID, because a real write would generate an id that no rule can predict.
fn document(data: Map<String, Value>) -> Document {
    let id = ["_id", "id"].into_iter().find_map(|name| data.get(name).filter(|id| id.is_string()).cloned());
    Document { id: id.unwrap_or_else(|| "00000000-0000-4000-8000-000000000000".into()), data }
}
