//! Exports password hashes, so that users can move to another system.

use super::{credentials, identity_rows, keys, users};
use crate::api::{internal_sign_in::ReadPasswordRequest, *};
use sdk::prelude::*;
use service_support_common::inner;

pub async fn passwords(cx: Cx, req: ExportPasswordsRequest) -> Result<ExportPasswordsResponse> {
    let reads: Vec<_> = req.ids.iter().map(|id| ReadPasswordRequest { key: keys::of_id(id) }).collect();
    let mut passwords = vec![];
    for reply in cx.call_all(&reads).await {
        passwords.extend(reply.map_err(inner::as_own)?.passwords);
    }
    Ok(ExportPasswordsResponse { passwords })
}

pub fn read(view: &View, _: ReadPasswordRequest) -> Result<ExportPasswordsResponse> {
    let Some(Account { id, .. }) = view.get(&users::ACCOUNT)? else { return Ok(ExportPasswordsResponse::default()) };
    let password = ExportedPassword {
        id,
        password_hash: view.get(&credentials::PASSWORD)?.unwrap_or_default().hash,
        has_second_factor: view.get(&service_otp::apps::APP)?.is_some(),
        has_provider: !view.scan(&identity_rows::IDENTITIES).take(1)?.is_empty(),
    };
    Ok(ExportPasswordsResponse { passwords: vec![password] })
}
