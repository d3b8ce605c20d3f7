//! Serves `GET /metrics`, which is the endpoint `_.Metrics` as plain text and needs the same scope.

use super::admitted::{self, Admitted};
use super::body::ParsedBody;
use super::reply;
use crate::ingress::{IngressResponse, IngressState};
use crate::request::IngressRequest;
use crate::telemetry::api::{MetricsRequest, MetricsResponse};
use axum::extract::State;
use axum::http::{header, request::Parts};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::{Error, Request};

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub async fn answer(State(ingress): State<Arc<IngressState>>, parts: Parts) -> Response {
    match scrape(&ingress, &parts).await {
        Ok(MetricsResponse { text }) => ([(header::CONTENT_TYPE, OPENMETRICS)], text).into_response(),
        Err(error) => reply::error(&error),
    }
}

async fn scrape(ingress: &IngressState, parts: &Parts) -> Result<MetricsResponse, Error> {
    let found = ingress.catalogue.find(MetricsRequest::SERVICE, MetricsRequest::ENDPOINT).cloned();
    let admitted = Admitted::check(ingress, parts, found).await?;
    let (resolved, request) = admitted.prepare(ParsedBody::Nothing, Instant::now())?;
    // Metrics are needed most when the quorum has just been lost, so the token check may use stale data.
    let ingress_request = IngressRequest { stale_ok: true, ..request };
    match admitted::run(ingress, &resolved, ingress_request).await? {
        IngressResponse::Reply(reply) | IngressResponse::Stale(reply) => wire::endpoint::decode(&reply),
        IngressResponse::Items(_) => Err(reasons::PANICKED.refuse("expected a single reply, but got a stream")),
    }
}
