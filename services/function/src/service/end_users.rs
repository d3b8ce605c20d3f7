//! Handles `Call` for end users. The function learns who the user is from a header that only the node can set: `Call`
//! takes no headers, and the public URL drops those that start with `commons-`.

use super::invoke;
use crate::api::*;
use guest::directory::normal;
use guest::effects::Effects;
use guest::http::user_header;
use guest::limit::Client;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::prelude::*;
use service_support_common::inner;
use std::sync::Arc;

pub async fn call(cx: Cx, user: EndUser, req: CallRequest) -> Result<CallResponse> {
    let loaded = match inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await {
        Ok(loaded) if loaded.settings.end_users && loaded.function.version > 0 && !invoke::serves_project(&loaded) => {
            loaded
        }
        Err(error) if !error.is(&NOT_FOUND) => return Err(error),
        _ => return Err(NOT_ALLOWED.because("no function with this name is open to end users")),
    };
    let mut context = req.context;
    invoke::separate_user(&mut context, &user.id);
    let invocation = invoke::of_call(&cx, &loaded.function.name, &context).for_end_user().with_request(&req.request)?;
    let mut request = invoke::post(&cx, req.request);
    request.headers.push(user_header(&user));
    let cx = &cx;
    let attempt = |effects: Arc<Effects>| async move {
        invoke::count(cx, &loaded, &effects, Some(Client::from(&user))).await?;
        invoke::run(cx, &context, &loaded, request, effects).await
    };
    let response = invocation.run(attempt).await.map_err(invoke::without_details)?;
    // A 4xx response is meant for the caller, but the body of a 5xx response often holds an exception.
    if response.status >= 500 {
        return Err(FAILED.because(format!("function failed: status {}", response.status)));
    }
    invoke::reply(response, req.any_status)
}
