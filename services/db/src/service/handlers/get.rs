//! The handler of `Get`, which is a `Read` that must find exactly one record.

use super::reads;
use crate::api::*;
use crate::service::database::reads::{by_id, expand};
use crate::service::unparsed::{Get, OneRecord};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_query::sort_key::Direction;

pub async fn get(cx: Cx, user: Option<EndUser>, req: Get) -> Result<OneRecord> {
    let GetRequest { table, id, query, params, fields, expand, links } = req.body;
    let expands = !expand.is_empty();
    let read = ReadRequest { table, id, query, params, fields, expand, links, limit: 1, ..Default::default() };
    let mut page = reads::page(&cx, user.as_ref(), read).await?.shown("", Direction::Ascending);
    if expands {
        page.warnings.extend(expand::warnings(&page.records));
    }
    by_id::only_record(page).map(OneRecord::from)
}
