//! The handlers of `Get`, which is a `Read` to which both the id and the query apply.

use super::reads;
use crate::api::{inner::Bindings, *};
use crate::service::database::{by_id, expand, parameters};
use crate::service::unparsed::{Get, OneRecord};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_query::sort_key::Direction;

pub async fn get(cx: Cx, req: Get) -> Result<OneRecord> {
    get_as(&cx, None, req.body).await
}

pub async fn user_get(cx: Cx, user: EndUser, req: Get) -> Result<OneRecord> {
    get_as(&cx, Some(&user), req.body).await
}

async fn get_as(cx: &Cx, user: Option<&EndUser>, req: GetRequest) -> Result<OneRecord> {
    let GetRequest { table, id, query, params, fields, expand } = req;
    // The query is often an access check. No released program calls `Get`, so this refusal needs no edition.
    let problem = parameters::problems(&query, &params.0).into_iter().next();
    let expands = !expand.is_empty();
    let read = ReadV3Request { table, id, query, params, fields, expand, limit: 1, ..Default::default() };
    let found = reads::page(cx, user, read, Bindings::default().joins_id_and_query(true)).await?;
    if let Some(problem) = problem {
        return Err(BAD_QUERY.because(problem));
    }
    let mut page = found.shown("", Direction::Ascending);
    if expands {
        page.warnings.extend(expand::warnings(&page.records));
    }
    by_id::only_record(page).map(OneRecord::from)
}
