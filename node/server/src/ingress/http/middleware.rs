//! The steps that apply to every request: CORS, hints and warnings about the token, request metrics and compression.
//!
//! They are plain function calls and not axum layers. Each layer boxes the request again, and four layers cost a tenth
//! of the time of a write call.

use super::client_address::Peer;
use super::compress::Compressor;
use super::connection_guard::ConnectionGuard;
use super::public::OverTls;
use super::public_routes::{Diverted, Routes};
use super::{call, cors, headers, origin, reply, routes};
use crate::hint::Credential;
use crate::ingress::IngressState;
use axum::Router;
use axum::extract::Request;
use axum::http::{HeaderValue, header, request::Parts};
use axum::response::{IntoResponse, Response};
use sdk::trace::within;
use std::pin::pin;
use std::sync::Arc;
use tower::ServiceExt;

const TOKEN_IGNORED: HeaderValue = HeaderValue::from_static(
    "The token does not start with cmn_, so dev mode ignores it and runs calls as the operator. \
     Use commons dev --require-token to refuse it.",
);

/// The connection on which a request arrived.
pub struct Client {
    pub peer: Peer,
    pub tls: Option<OverTls>,
    /// The connection's guard, or `None` in tests without a socket.
    pub guard: Option<ConnectionGuard>,
}

impl Client {
    /// Adds the connection to the request's extensions, where axum handlers look for it. A call that bypasses the
    /// router ([`routes::plain_call`]) does not need this.
    fn extend(&self, parts: &mut Parts) {
        parts.extensions.insert(self.peer);
        if let Some(tls) = self.tls {
            parts.extensions.insert(tls);
        }
        if let Some(guard) = &self.guard {
            parts.extensions.insert(guard.clone());
        }
    }
}

/// The part of the HTTP listener that turns a request into a response. It does not own the socket.
pub struct Middleware {
    pub ingress: Arc<IngressState>,
    node_router: Router,
    public: Option<Routes>,
    compressor: Compressor,
}

impl Middleware {
    /// `public` holds the services' public routes, which take precedence over the node's own paths.
    pub fn new(ingress: Arc<IngressState>, public: Option<Routes>) -> Arc<Middleware> {
        Arc::new(Middleware {
            node_router: routes::router(ingress.clone()),
            ingress,
            public,
            compressor: Compressor::new(),
        })
    }

    pub async fn answer(&self, request: Request, client: &Client) -> Response {
        let info = cors::RequestInfo::of(&request, self.ingress.access.allowed_origins());
        let accepted = request.headers().get(header::ACCEPT_ENCODING).cloned();
        let (mut parts, body) = request.into_parts();
        if let Some(https) = self.public.as_ref().and_then(Routes::https) {
            client.extend(&mut parts);
            if let Some(response) = Box::pin(https.intercept(&self.ingress, &parts)).await {
                return response;
            }
        }
        let public_match = self.public.as_ref().and_then(|public| public.divert(&parts));
        // An app has cookies, so it must decide by itself which origins may read its responses.
        let has_cors = !public_match.as_ref().is_some_and(Diverted::is_apps_host);
        let context = self.ingress.calls.context_for(headers::traceparent(&parts.headers).unwrap_or_default().0);
        let mut response = if let Some(called) =
            routes::plain_call(&self.ingress, &parts).filter(|_| public_match.is_none())
        {
            let (peer, guard) = (Some(client.peer), client.guard.as_ref());
            let answered = within(context, pin!(call::plain(&self.ingress, called, &parts, body, peer, guard))).await;
            self.finish(answered.unwrap_or_else(|error| reply::error(&error)), || origin::credential(&parts))
        } else {
            client.extend(&mut parts);
            match public_match {
                Some(_) if info.is_preflight && has_cors => ().into_response(),
                Some(diverted) => within(context, pin!(diverted.answer(self.ingress.clone(), parts, body))).await,
                None if info.is_preflight => self.finish(().into_response(), || origin::credential(&parts)),
                None => {
                    let credential = origin::credential(&parts);
                    let routed = Box::pin(self.node_router.clone().oneshot(Request::from_parts(parts, body)));
                    self.finish(within(context, routed).await.into_response(), || credential)
                }
            }
        };
        if has_cors {
            info.add_headers(response.headers_mut());
        }
        headers::set_trace_id(response.headers_mut(), context.trace);
        self.compressor.compress(accepted, response).await
    }

    /// Counts a response on one of the node's own paths, and adds any hint or warning about the caller's token.
    fn finish(&self, mut response: Response, credential: impl Fn() -> Credential) -> Response {
        reply::explain_unauthorized(&mut response, &credential);
        if self.ingress.access.is_keyless() && credential() == Credential::Foreign {
            response.headers_mut().insert("commons-warning", TOKEN_IGNORED);
        }
        self.ingress.calls.responded(response.status().as_u16());
        response
    }
}
