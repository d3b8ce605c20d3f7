//! What end users may do: read the wallet whose id is their user id. No endpoint that writes is open to them.

use crate::api::*;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::prelude::*;
use service_support_common::inner::call;

/// Returns the id of the user's wallet, if `id` is that id or empty.
fn own(user: EndUser, id: &str) -> Result<String> {
    // The default wallet belongs to the account, even if a user has the same id.
    if user.id == DEFAULT_ID || !(id.is_empty() || id == user.id) {
        return Err(NOT_ALLOWED.because("id: an end user can read only their own wallet"));
    }
    Ok(user.id)
}

pub async fn read(cx: Cx, user: EndUser, req: ReadRequest) -> Result<ReadResponse> {
    call(&cx, ReadRequest { id: own(user, &req.id)? }).await
}

pub async fn balance(cx: Cx, user: EndUser, req: BalanceRequest) -> Result<BalanceResponse> {
    call(&cx, BalanceRequest { id: own(user, &req.id)? }).await
}

pub async fn transactions(cx: Cx, user: EndUser, req: TransactionsRequest) -> Result<TransactionsResponse> {
    if req.include_hidden {
        return Err(NOT_ALLOWED.because("include_hidden: an end user sees only visible transactions"));
    }
    call(&cx, TransactionsRequest { id: own(user, &req.id)?, ..req }).await
}

pub async fn statement(cx: Cx, user: EndUser, req: StatementRequest) -> Result<StatementResponse> {
    call(&cx, StatementRequest { id: own(user, &req.id)?, ..req }).await
}
