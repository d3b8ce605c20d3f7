//! The handlers that set and read a table's rules.

use crate::api::{inner::*, *};
use crate::service::database::routing;
use crate::service::query;
use crate::service::record::field;
use crate::service::table::kind::{Kind, Target};
use sdk::Format;
use sdk::prelude::*;
use serde_json::json;
use service_support_common::inner::call;
use service_support_query::lint;
use service_support_query::syntax::Params;

pub async fn set_rules(cx: Cx, req: SetRulesRequest) -> Result<SetRulesResponse> {
    let table = Target::resolve(&cx, req.table)?;
    if table.kind == Kind::Database {
        let rules = json!({"read": req.read, "create": req.create, "update": req.update, "delete": req.delete});
        return match call(&cx, routing::edit(table.name, "rules", rules)).await {
            Err(error) if error.is(&BAD_SCHEMA) => Err(BAD_RULE.because(error.detail)),
            edited => Ok(SetRulesResponse { warnings: edited?.warnings }),
        };
    }
    let mut warnings = vec![];
    let mut checked = |name: &str, rule: &str| {
        let rule = rule.trim();
        if !rule.is_empty() {
            let parsed = query::parse_unsimplified("", rule, &Params::new())
                .map_err(|error| BAD_RULE.because(query::released_text::at_field(&error, name)))?;
            query::written::check_query(rule, |format| cx.is_active(format))?;
            query::check_supported(&parsed, cx.is_active(Format::V5))?;
            warnings.extend(lint::warnings(name, &parsed, |is| field::path_of(&is.field)));
            if query::has_contains_user(&parsed) {
                warnings.push(format!(
                    "{name}: if the field is text and not a list, contains $user matches any part of it, so \"joanna\" \
                     admits the user ann. In a table of a database it matches only the items of a list"
                ));
            }
        }
        Ok::<_, Error>(rule.to_string())
    };
    let rules = Rules {
        read: checked("read", &req.read)?,
        create: checked("create", &req.create)?,
        update: checked("update", &req.update)?,
        delete: checked("delete", &req.delete)?,
    };
    call(&cx, StoreRulesRequest { table: table.open(&cx).await?, rules }).await?;
    Ok(SetRulesResponse { warnings })
}

pub async fn read_rules(cx: Cx, req: ReadRulesRequest) -> Result<Rules> {
    Ok(call(&cx, InspectRequest { table: Target::resolve(&cx, req.table)?.find(&cx).await? }).await?.rules)
}
