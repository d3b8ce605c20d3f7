//! Reads and parses a request body, within limits of size and time.

use super::encoding::Decoder;
use super::{multipart, query};
use crate::ingress::{TOO_SLOW, json, text_bytes_max, too_large};
use crate::limiter::Permit;
use axum::body::Body;
use axum::http::{HeaderMap, header};
use bytes::Bytes;
use http_body_util::BodyExt;
use serde_json::Value;
use std::time::Duration;
use tokio::time::timeout;
use wire::{Endpoint, Error, error::reasons};

/// The time limit for receiving a whole body, even if bytes keep arriving.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The parsed body of a request.
pub enum ParsedBody {
    Nothing,
    Json(Value),
    /// A form, in which every value is a string.
    Form(Value),
    /// A whole request that has been checked and encoded already.
    Encoded(Bytes),
}

/// Reads and parses the body of a call to `endpoint`. The buffered bytes are counted against `permit`. JSON is
/// parsed only if `encode` does not understand it.
pub async fn read(
    headers: &HeaderMap,
    body: Body,
    endpoint: &Endpoint,
    permit: &mut Permit,
    encode: impl Fn(&str) -> Option<ParsedBody>,
) -> Result<ParsedBody, Error> {
    let parse = move |text: &str| encode(text).map_or_else(|| parse(text), Ok);
    let media = media(headers);
    let bytes_max = match media {
        Media::Multipart => text_bytes_max(endpoint).max(multipart::BYTES_MAX),
        Media::Json | Media::Form => text_bytes_max(endpoint),
    };
    let bytes = bytes(headers, body, bytes_max, permit).await?;
    match media {
        _ if bytes.is_empty() => Ok(ParsedBody::Nothing),
        Media::Multipart => {
            let parsing = async move { multipart::parse(headers, bytes.into(), &(endpoint.request)()).await };
            Box::pin(parsing).await.map(ParsedBody::Form)
        }
        // `curl -d` always declares the content type of a form, so JSON is recognised by its first character.
        Media::Form => match json::text(&bytes)? {
            text if trim_json_whitespace(text).is_empty() || trim_json_whitespace(text).starts_with('{') => parse(text),
            text => query::parse(text).map(ParsedBody::Form),
        },
        Media::Json => parse(json::text(&bytes)?),
    }
}

/// Reads the whole body and decompresses it.
pub async fn bytes(headers: &HeaderMap, body: Body, bytes_max: usize, permit: &mut Permit) -> Result<Vec<u8>, Error> {
    let late = |_| TOO_SLOW.refuse(format!("the body did not arrive within {} s", BODY_TIMEOUT.as_secs()));
    timeout(BODY_TIMEOUT, collect(headers, body, bytes_max, permit)).await.map_err(late)?
}

/// Parses JSON. A blank text counts as no body.
pub fn parse(text: &str) -> Result<ParsedBody, Error> {
    if trim_json_whitespace(text).is_empty() {
        Ok(ParsedBody::Nothing)
    } else {
        json::parse(text).map(ParsedBody::Json)
    }
}

/// Strips leading JSON whitespace, which includes fewer characters than Unicode whitespace.
fn trim_json_whitespace(text: &str) -> &str {
    text.trim_start_matches([' ', '\t', '\n', '\r'])
}

async fn collect(headers: &HeaderMap, mut body: Body, bytes_max: usize, permit: &mut Permit) -> Result<Vec<u8>, Error> {
    let mut decoder = Decoder::of(headers, bytes_max)?;
    let declared = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    if declared.is_some_and(|length| length > bytes_max) {
        return Err(too_large(bytes_max));
    }
    let mut sent = 0;
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| reasons::BAD_BODY.refuse(format!("the body was interrupted: {error}")))?;
        // Trailers are ignored.
        let Ok(piece) = frame.into_data() else { continue };
        sent += piece.len();
        if sent > bytes_max {
            return Err(too_large(bytes_max));
        }
        let before = decoder.len();
        decoder.push(&piece)?;
        permit.grow(decoder.len() - before)?;
    }
    decoder.finish()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Media {
    Json,
    Form,
    Multipart,
}

/// Returns the body's format. A missing or unknown content type means JSON.
fn media(headers: &HeaderMap) -> Media {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    match content_type.split(';').next().unwrap_or_default().trim() {
        name if name.eq_ignore_ascii_case("application/x-www-form-urlencoded") => Media::Form,
        name if name.eq_ignore_ascii_case("multipart/form-data") => Media::Multipart,
        _ => Media::Json,
    }
}
