//! The handlers that create and drop indexes. Like the other [writing handlers](super::writes), they call only commands.

use crate::api::{inner::*, *};
use crate::service::index::definition;
use crate::service::table::kind::Target;
use sdk::prelude::*;
use service_support_common::inner::call;

pub async fn create_index(cx: Cx, req: CreateIndexRequest) -> Result<CreateIndexResponse> {
    let CreateIndexRequest { table, field, unique, fields } = req;
    if field.is_empty() == fields.is_empty() {
        return Err(BAD_PATH.because("give either field or fields"));
    }
    let field = definition::name(&if fields.is_empty() { vec![field] } else { fields }, unique)?;
    if field == "id" {
        return Err(ALREADY_EXISTS.because("the field id is always indexed"));
    }
    let table = Target::resolve(table)?.open(&cx).await?;
    call(&cx, AddIndexRequest { table, field, unique }).await
}

pub async fn drop_index(cx: Cx, DropIndexRequest { table, field }: DropIndexRequest) -> Result<DropIndexResponse> {
    // An invalid field is passed on unchanged, so the caller gets the error that the field has no index.
    let field = definition::name(std::slice::from_ref(&field), false).unwrap_or(field);
    let table = Target::resolve(table)?.pin(&cx).await?;
    call(&cx, EndIndexRequest { table, field }).await.map(|_| DropIndexResponse {})
}
