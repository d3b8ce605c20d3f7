//! Answers an HTTP request to an app with a static file if one matches, and otherwise by running the app's module.

use super::{files, lookup, queries};
use crate::api::*;
use futures::FutureExt;
use futures::future::BoxFuture;
use guest::effects::Effects;
use guest::gateway::Context;
use guest::http::{HttpRequest, HttpResponse, Serve};
use guest::limit::{self, Usage};
use guest::replies::{GuestService, Retriable};
use guest::run::{Guest, hide_details};
use guest::visit::{PublicService, Visitor};
use sdk::prelude::*;
use std::sync::Arc;
use wire::endpoint::property::Property;

/// A marker type that supplies this service's name to the shared internal endpoints for stored replies.
#[derive(Clone, Default)]
pub struct Apps;

impl GuestService for Apps {
    const NAME: &'static str = "app";
    const UNDO_PROPERTIES: &'static [Property] = &[Property::RestoreStep];
}

impl PublicService for Apps {
    fn answer<'a>(cx: &'a Cx, request: Serve, visitor: Option<&'a Visitor>) -> BoxFuture<'a, Result<HttpResponse>> {
        answer(cx, request, visitor).boxed()
    }
}

pub async fn serve(cx: Cx, ServeRequest { id, name, request, context, .. }: ServeRequest) -> Result<HttpResponse> {
    answer(&cx, Serve::default().id(id).name(name).request(request).context(context), None).await
}

async fn answer(cx: &Cx, req: Serve, visitor: Option<&Visitor>) -> Result<HttpResponse> {
    let LoadedFile { loaded, file } = match lookup::find(cx, &req.name, &req.request).await {
        Ok(found) if found.loaded.app.id == req.id && found.loaded.app.version > 0 => found,
        Err(error) if !error.is(&NOT_FOUND) => return Err(error),
        _ => return Err(NOT_FOUND.because("not found")),
    };
    if let Some(response) = files::respond(cx, &loaded, file, &req.request).await? {
        return Ok(response);
    }
    let invocation = Retriable::<Apps>::of_visit(cx, &label(&loaded.app.name), &req);
    let attempt = |effects| run(cx, &req.context, &loaded, req.request, effects, visitor);
    let response = Visitor::run(visitor, &invocation, attempt).await;
    response.map_err(|error| hide_details(error, "the app failed: its log has the details"))
}

async fn run(
    cx: &Cx,
    context: &Context,
    loaded: &Loaded,
    request: HttpRequest,
    effects: Arc<Effects>,
    visitor: Option<&Visitor>,
) -> Result<HttpResponse> {
    let (name, read) = (&loaded.app.name, || read_code(cx, loaded).boxed());
    let usage = Usage::one(label(name), &loaded.settings.limit, Some(limit::visitor(&request)));
    limit::count::<Apps>(cx, &effects, usage).await?;
    let guest =
        Guest { label: label(name), settings: &loaded.settings, digest: &loaded.layout.code_digest, code: &read };
    let ran = guest.run_for(cx, context, request, &effects, visitor).await;
    if !ran.logs.is_empty() {
        // The app has run and the visitor needs its response, so a failure to store the log is ignored.
        let _ = cx.call(AppendRequest { name: name.clone(), lines: ran.logs }).await;
    }
    ran.result
}

pub async fn read_code(cx: &Cx, loaded: &Loaded) -> Result<Vec<u8>> {
    queries::read(cx, loaded, 0, loaded.layout.code_bytes).await
}

pub fn label(name: &str) -> String {
    format!("app:{name}")
}
