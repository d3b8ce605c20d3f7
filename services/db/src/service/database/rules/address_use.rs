//! Tells a node whether a watch must end because its user's address has changed.

use super::permissions;
use crate::api::inner::{AddressUse, RuleUsesAddressRequest};
use crate::service::database::schema::catalog;
use crate::service::query::rule::{self, User};
use crate::service::table::kind::{Kind, Target};
use sdk::end_user::{UsesAddressRequest, UsesAddressResponse};
use sdk::prelude::*;
use service_support_common::inner::call;

pub async fn of_table(cx: Cx, req: UsesAddressRequest) -> Result<UsesAddressResponse> {
    let Target { kind, name } = Target::resolve(req.table)?;
    let uses_address = match kind {
        Kind::Standalone => false,
        Kind::Database => call(&cx, RuleUsesAddressRequest { table: name, has_paths: req.has_paths }).await?.is_used,
    };
    Ok(UsesAddressResponse::default().uses_address(uses_address))
}

pub fn of_rule(view: &View, req: RuleUsesAddressRequest) -> Result<AddressUse> {
    let schema = catalog::load(view)?;
    let own = catalog::defined(view, &schema, &req.table)?;
    // This also matches inside a string literal, which only makes the client open its stream again.
    let has_address = |text: &str| text.to_lowercase().contains("$user.email");
    let mut is_used = false;
    for table in schema.tables.values().filter(|table| req.has_paths || table.name == own.name) {
        let used = rule::lookups(&permissions::parse(&schema, &table.rules.read, &User::default())?);
        let mut lookups = used.iter().filter_map(|name| schema.source.lookups.get(name)?.as_str());
        is_used |= has_address(&table.rules.read) || lookups.any(has_address);
    }
    Ok(AddressUse { is_used })
}
