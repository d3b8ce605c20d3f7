//! The access rules, and the endpoints as end users call them. Each endpoint checks the rules before it looks at any
//! picture, so a refusal does not reveal whether the picture exists.

use super::{handlers, public};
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

/// An end user's permission to make a picture under one name.
struct Permit {
    terms: Writable,
    may_read: bool,
}

impl Permit {
    /// Checks that the user may write `name`. This is required even if the result is not stored, because processing a
    /// picture uses the account's share of the CPU.
    async fn get(cx: &Cx, user: EndUser, name: &str, url: &str) -> Result<Permit> {
        if !url.is_empty() {
            return Err(NOT_ALLOWED.because("url: an end user must send the picture as file or base64"));
        }
        let rights = rights(cx, user, &[name]).await?;
        Ok(Permit { terms: rights.write(name)?, may_read: rights.read(name).is_ok() })
    }

    /// Returns the URL only if the user may read. A URL also shows any later picture with that name, so a user who may
    /// only write gets an empty string.
    fn reveal(&self, url: String) -> String {
        if self.may_read { url } else { String::new() }
    }
}

pub async fn upload(cx: Cx, user: EndUser, req: UploadRequest) -> Result<UploadResponse> {
    let permit = Permit::get(&cx, user, &req.name, &req.url).await?;
    // A user who picks a photo does not mean to publish where it was taken.
    let made = handlers::upload_as(&cx, req.strip_metadata(true), Some(permit.terms)).await?;
    Ok(UploadResponse { url: permit.reveal(made.url) })
}

pub async fn resize(cx: Cx, user: EndUser, req: ResizeRequest) -> Result<ResizeResponse> {
    let permit = Permit::get(&cx, user, &req.name, &req.url).await?;
    let made = handlers::resize_as(&cx, req, Some(permit.terms)).await?;
    Ok(ResizeResponse { url: permit.reveal(made.url), ..made })
}

pub async fn convert(cx: Cx, user: EndUser, req: ConvertRequest) -> Result<ConvertResponse> {
    let permit = Permit::get(&cx, user, &req.name, &req.url).await?;
    let made = handlers::convert_as(&cx, req, Some(permit.terms)).await?;
    Ok(ConvertResponse { url: permit.reveal(made.url), ..made })
}

/// `name_in` also computes the command's entity key, so the name that is checked is the name that is deleted.
pub async fn delete(cx: Cx, user: EndUser, req: DeleteRequest) -> Result<DeleteResponse> {
    let name = name_in(&req.url);
    rights(&cx, user, &[&name]).await?.write(&name)?;
    call(&cx, req).await
}

pub async fn list(cx: Cx, user: EndUser, req: ListRequest) -> Result<ListResponse> {
    rights(&cx, user, &[&req.prefix]).await?.list(&req.prefix)?;
    public::list(cx, req).await
}

pub async fn link(cx: Cx, user: EndUser, req: LinkRequest) -> Result<LinkResponse> {
    rights(&cx, user, &[&req.name]).await?.read(&req.name)?;
    check_link_secs("ttl", req.ttl)?;
    public::link(cx, req).await
}
