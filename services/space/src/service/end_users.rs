//! The access rules, and the end-user versions of the endpoints. Each endpoint checks the rules before it looks at any
//! object, so a rejection does not reveal whether the object exists.

use super::handlers;
use super::rows::is_public;
use crate::api::*;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::prelude::*;
use service_support_common::inner::call;
use service_support_rules::{self as rules, Rights, Writable, check_link_secs};

pub fn set_rules(tx: &mut Tx, req: SetRulesRequest) -> Result<SetRulesResponse> {
    rules::store(tx, req.rules).map(|()| SetRulesResponse {})
}

pub fn read_rules(view: &View, _: ReadRulesRequest) -> Result<ReadRulesResponse> {
    Ok(ReadRulesResponse { rules: rules::load(view)? })
}

/// Returns the user's rights to these names.
async fn rights(cx: &Cx, user: EndUser, names: &[&str]) -> Result<Rights> {
    Rights::new(call(cx, ReadRulesRequest {}).await?.rules, user).with_lookups(cx, names).await
}

/// Fails unless the user may store an object with this name and visibility.
fn storable(rights: &Rights, name: &str, visibility: &str) -> Result<Writable> {
    let terms = rights.write(name)?;
    if is_public(visibility)? && !terms.may_be_public {
        return Err(NOT_ALLOWED.because("visibility: an object can be public only where a rule lets anybody read"));
    }
    Ok(terms)
}

pub async fn create(cx: Cx, user: EndUser, req: CreateRequest) -> Result<CreateResponse> {
    let terms = storable(&rights(&cx, user, &[&req.name]).await?, &req.name, &req.visibility)?;
    terms.check_size(req.object.0.len() as i64, TOO_LARGE)?;
    handlers::create(cx, req).await
}

pub async fn update(cx: Cx, user: EndUser, req: UpdateRequest) -> Result<UpdateResponse> {
    let terms = storable(&rights(&cx, user, &[&req.name]).await?, &req.name, &req.visibility)?;
    terms.check_size(req.object.0.len() as i64, TOO_LARGE)?;
    handlers::update(cx, req).await
}

/// Checks the user's rights and returns an upload link. The link cannot be used to bypass the rules: it is signed for
/// this name, and the visibility and the size limit are stored with the pending write.
pub async fn upload(cx: Cx, user: EndUser, req: UploadRequest) -> Result<UploadResponse> {
    let terms = storable(&rights(&cx, user, &[&req.name]).await?, &req.name, &req.visibility)?;
    check_link_secs("expires_in", req.expires_in)?;
    let max_bytes = if req.max_bytes == 0 { terms.max_bytes } else { req.max_bytes.min(terms.max_bytes) };
    call(&cx, UploadRequest { max_bytes, ..req }).await
}

pub async fn copy(cx: Cx, user: EndUser, req: CopyRequest) -> Result<CreateResponse> {
    let rights = rights(&cx, user, &[&req.name, &req.to]).await?;
    let source = source(&cx, &rights, req.name, &req.to, &req.visibility).await?;
    handlers::duplicate(&cx, &source, req.to, req.visibility).await
}

pub async fn rename(cx: Cx, user: EndUser, req: MoveRequest) -> Result<CreateResponse> {
    let rights = rights(&cx, user, &[&req.name, &req.to]).await?;
    rights.write(&req.name)?;
    let source = source(&cx, &rights, req.name, &req.to, &req.visibility).await?;
    handlers::relocate(&cx, source, req.to, req.visibility).await
}

/// Describes the object `name`, if the user may copy it to `to`.
async fn source(cx: &Cx, rights: &Rights, name: String, to: &str, visibility: &str) -> Result<HeadObject> {
    rights.read(&name)?;
    let terms = storable(rights, to, visibility)?;
    let source = handlers::pin(cx, name).await?;
    terms.check_size(source.size, TOO_LARGE)?;
    Ok(source)
}

pub async fn delete(cx: Cx, user: EndUser, req: DeleteRequest) -> Result<DeleteResponse> {
    rights(&cx, user, &[&req.name]).await?.write(&req.name)?;
    call(&cx, req).await
}

pub async fn delete_many(cx: Cx, user: EndUser, req: DeleteManyRequest) -> Result<DeleteResponse> {
    let names: Vec<&str> = req.names.iter().map(String::as_str).collect();
    let rights = rights(&cx, user, &names).await?;
    req.names.iter().try_for_each(|name| rights.write(name).map(drop))?;
    handlers::delete_many(cx, req).await
}

pub async fn list(cx: Cx, user: EndUser, req: ListRequest) -> Result<ListResponse> {
    rights(&cx, user, &[&req.prefix]).await?.list(&req.prefix)?;
    super::list::list(cx, req).await
}

pub async fn head(cx: Cx, user: EndUser, req: HeadRequest) -> Result<HeadResponse> {
    rights(&cx, user, &[&req.name]).await?.read(&req.name)?;
    call(&cx, req).await
}

pub async fn read(cx: Cx, user: EndUser, req: ReadRequest) -> Result<ReadResponse> {
    rights(&cx, user, &[&req.name]).await?.read(&req.name)?;
    handlers::read(cx, req).await
}

pub async fn download(cx: Cx, user: EndUser, req: DownloadRequest) -> Result<DownloadResponse> {
    rights(&cx, user, &[&req.name]).await?.read(&req.name)?;
    check_link_secs("expires_in", req.expires_in)?;
    call(&cx, req).await
}
