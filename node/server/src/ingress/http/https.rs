//! The steps that precede routing when the cluster has domains: it answers ACME challenges, and redirects plain HTTP
//! to HTTPS.

use super::public::{self, OverTls};
use super::reply;
use crate::domains::Domains;
use crate::ingress::IngressState;
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use wire::Error;

const CHALLENGES: &str = "/.well-known/acme-challenge/";

/// A node's domains, as its HTTP listeners use them.
pub(crate) struct Https {
    pub domains: Arc<Domains>,
    /// The HTTPS port to which plain HTTP requests are redirected, or `None` if they are not redirected.
    pub redirect_port: Option<u16>,
}

impl Https {
    /// Returns the answer to an ACME challenge or a redirect to HTTPS, or `None` if the request is routed as usual.
    pub(super) async fn intercept(&self, ingress: &IngressState, parts: &Parts) -> Option<Response> {
        let (host, path) = (public::host_name(parts), parts.uri.path());
        if matches!(path, "/healthz" | "/readyz") || !guest::site::is_domain(&host) {
            return None;
        }
        // Wait for the custom domains to load. A starting node would otherwise show the console to an app's visitors.
        if !path.starts_with("/v1/") {
            self.domains.wait_until_loaded().await;
        }
        if let Some(token) = path.strip_prefix(CHALLENGES) {
            return match self.domains.challenge(&*ingress.dispatch, &host, token).await {
                Ok(answer) => answer.map(IntoResponse::into_response),
                Err(error) => Some(reply::error(&Error { detail: error.status().into(), ..error })),
            };
        }
        let is_plain = || parts.extensions.get::<OverTls>().is_none() && public::server(parts).starts_with("http:");
        let port = self.redirect_port.filter(|_| is_plain())?;
        self.domains.certificate(Some(&host)).filter(|(_, is_valid)| *is_valid)?;
        let port = if port == 443 { String::new() } else { format!(":{port}") };
        let target =
            parts.uri.path_and_query().map(|target| target.as_str()).filter(|target| target.starts_with('/'))?;
        Some(
            (StatusCode::PERMANENT_REDIRECT, [(header::LOCATION, format!("https://{host}{port}{target}"))])
                .into_response(),
        )
    }
}
