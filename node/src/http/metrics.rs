//! `GET /metrics`: the endpoint `_.Metrics` as plain text, for whoever may call that.

use super::body::Given;
use super::call::{self, Admitted};
use super::reply;
use crate::door::{Answered, Doors, Entering};
use crate::observe::api::{MetricsRequest, MetricsResponse};
use axum::extract::State;
use axum::http::{header, request::Parts};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::{Error, Request};

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub async fn answer(State(doors): State<Arc<Doors>>, parts: Parts) -> Response {
    match scrape(&doors, &parts).await {
        Ok(MetricsResponse { text }) => ([(header::CONTENT_TYPE, OPENMETRICS)], text).into_response(),
        Err(error) => reply::error(&error),
    }
}

async fn scrape(doors: &Doors, parts: &Parts) -> Result<MetricsResponse, Error> {
    let found = doors.catalogue.find(MetricsRequest::SERVICE, MetricsRequest::ENDPOINT).cloned();
    let admitted = Admitted::check(doors, parts, found).await?;
    let known = admitted.known.clone();
    // Metrics are wanted most when the quorum has just gone.
    let entering = Entering { stale_ok: true, ..admitted.entering(Given::Nothing, Instant::now())? };
    match call::run(doors, &known, entering).await? {
        Answered::Reply(reply) | Answered::Stale(reply) => wire::endpoint::decode(&reply),
        Answered::Items(_) => Err(reasons::PANICKED.refuse("metrics came as a stream")),
    }
}
