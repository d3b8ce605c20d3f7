//! The handlers that set and read the rules of a database's table.

use crate::api::inner::*;
use crate::api::*;
use crate::service::database::routing;
use crate::service::database::schema::catalog;
use crate::service::table::kind::Target;
use sdk::prelude::*;
use serde_json::json;
use service_support_common::inner::call;

pub async fn set_rules(cx: Cx, req: SetRulesRequest) -> Result<SetRulesResponse> {
    let rules = json!({"read": req.read, "create": req.create, "update": req.update, "delete": req.delete});
    match call(&cx, routing::edit(table_id(req.table)?, "rules", rules)).await {
        Err(error) if error.is(&BAD_SCHEMA) => Err(BAD_RULE.because(error.detail)),
        edited => Ok(SetRulesResponse { warnings: edited?.warnings }),
    }
}

pub async fn read_rules(cx: Cx, req: ReadRulesRequest) -> Result<Rules> {
    Ok(call(&cx, InspectRequest { table: table_id(req.table)? }).await?.rules)
}

fn table_id(name: String) -> Result<String> {
    catalog::check_in_database(&name)?;
    Ok(Target::resolve(name)?.name)
}
