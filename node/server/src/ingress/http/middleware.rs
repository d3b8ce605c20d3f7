//! The steps that apply to every request: CORS, hints and warnings about the token, request metrics and compression.
//!
//! They are plain function calls and not axum layers. Each layer boxes the request again, and four layers cost a tenth
//! of the time of a write call.

use super::compress::Compressor;
use super::public_routes::{PublicRouter, Routes, is_apps_host};
use super::{call, cors, origin, reply, routes};
use crate::hint::Credential;
use crate::ingress::IngressState;
use axum::Router;
use axum::extract::Request;
use axum::http::HeaderValue;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use tower::ServiceExt;

const TOKEN_IGNORED: HeaderValue = HeaderValue::from_static(
    "The token does not start with cmn_, so dev mode ignores it and runs calls as the operator. \
     Use commons dev --require-token to refuse it.",
);

/// The HTTP listener without its socket.
pub struct Middleware {
    ingress: Arc<IngressState>,
    own: Router,
    public_router: Option<PublicRouter>,
    compressor: Compressor,
}

impl Middleware {
    /// `public` holds the services' public routes, which take precedence over the node's own paths.
    pub fn new(ingress: Arc<IngressState>, public: Option<Routes>) -> Arc<Middleware> {
        let public_router = public.map(|public| PublicRouter::new(public, ingress.clone()));
        Arc::new(Middleware {
            own: routes::router(ingress.clone()),
            ingress,
            public_router,
            compressor: Compressor::new(),
        })
    }

    pub async fn answer(&self, request: Request) -> Response {
        let (info, coding) = (
            cors::RequestInfo::of(&request, self.ingress.access.allowed_origins()),
            Compressor::wanted(request.headers()),
        );
        let (mut parts, body) = request.into_parts();
        if let Some(https) = self.public_router.as_ref().and_then(PublicRouter::https)
            && let Some(response) = Box::pin(https.intercept(&self.ingress, &parts)).await
        {
            return response;
        }
        let visited = self.public_router.as_ref().and_then(|public_router| public_router.divert(&mut parts));
        // An app has cookies, so it must decide by itself which origins may read its responses.
        let has_cors = !is_apps_host(&parts);
        let credential = origin::credential(&parts);
        let request = Request::from_parts(parts, body);
        let mut response = if info.is_preflight && has_cors {
            ().into_response()
        } else if let Some(resolved) = routes::plain_call(&self.ingress, &request).filter(|_| visited.is_none()) {
            call::to(&self.ingress, Ok(resolved), request).await
        } else {
            visited.unwrap_or(&self.own).clone().oneshot(request).await.into_response()
        };
        if has_cors {
            info.add_headers(response.headers_mut());
        }
        if visited.is_none() {
            reply::explain_unauthorized(&mut response, credential);
            if self.ingress.access.is_keyless() && credential == Credential::Foreign {
                response.headers_mut().insert("commons-warning", TOKEN_IGNORED);
            }
            self.ingress.calls.responded(response.status().as_u16());
        }
        self.compressor.compress(coding, response).await
    }
}
