//! Splits the body of an upload into pieces, and decompresses it if necessary.

use super::bad;
use super::envelope::refuse_form;
use crate::ingress::TOO_SLOW;
use crate::ingress::http::encoding::Decoder;
use axum::body::Body;
use axum::http::{header, request::Parts};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt;
use sdk::blob::{self, PIECE_BYTES};
use sha2::{Digest, Sha256};
use std::time::Duration;
use wire::Error;

/// A client that sends nothing for this long is considered gone.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// How many compressed bytes are decompressed in one step. The next constant limits the output of a step. Deflate
/// expands data at most 1,032 times, so memory stays bounded whatever the body holds.
const COMPRESSED_STEP_BYTES: usize = 1 << 10;
const DECOMPRESSED_STEP_BYTES_MAX: usize = 4 << 20;

/// A reader that splits a body into pieces.
pub struct Pieces<'a> {
    body: &'a mut Body,
    /// Unpacks a body that has a `Content-Encoding`, until the body ends.
    decoder: Option<Decoder>,
    /// What has arrived and is not unpacked yet.
    compressed: Bytes,
    buffer: BytesMut,
    arrived: i64,
    /// The value of `Content-Length`.
    length: Option<i64>,
    has_ended: bool,
    /// The value of `Content-Type`, until the first piece has been checked against it.
    content_type: Option<String>,
    /// The digests of the file and of a compressed body, if they are needed.
    file_digest: Option<Sha256>,
    compressed_digest: Option<Sha256>,
}

impl Pieces<'_> {
    pub fn of<'a>(body: &'a mut Body, parts: &Parts, length: Option<i64>) -> Result<Pieces<'a>, Error> {
        let content_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        refuse_form(content_type.unwrap_or_default(), &[])?;
        let is_compressed = parts.headers.contains_key(header::CONTENT_ENCODING);
        let decoder = is_compressed.then(|| Decoder::of(&parts.headers, DECOMPRESSED_STEP_BYTES_MAX)).transpose()?;
        Ok(Pieces {
            body,
            decoder,
            compressed: Bytes::new(),
            buffer: BytesMut::new(),
            arrived: 0,
            length,
            has_ended: false,
            content_type: content_type.map(String::from),
            file_digest: None,
            compressed_digest: None,
        })
    }

    /// Starts to compute SHA-256 digests. `before` has been given the content that precedes the body.
    pub fn continue_digest(&mut self, before: Sha256) {
        self.file_digest = Some(before);
        self.compressed_digest = self.decoder.is_some().then(Sha256::new);
    }

    /// Returns those digests in base64. RFC 9530 defines `Repr-Digest` over the compressed bytes, but a sender that
    /// compresses in a lower layer knows only the digest of its file, so either is accepted.
    pub fn take_digests(&mut self) -> Vec<String> {
        let digests = [self.file_digest.take(), self.compressed_digest.take()];
        digests.into_iter().flatten().map(|digest| STANDARD.encode(digest.finalize())).collect()
    }

    /// Returns the next piece and whether it is the last. Only the last piece may be short or empty. This method
    /// is cancel-safe.
    pub async fn next(&mut self) -> Result<(Vec<u8>, bool), Error> {
        let (piece, is_last) = self.split_next().await?;
        if let Some(content_type) = self.content_type.take() {
            refuse_form(&content_type, &piece)?;
        }
        if let Some(digest) = &mut self.file_digest {
            digest.update(&piece);
        }
        Ok((piece, is_last))
    }

    async fn split_next(&mut self) -> Result<(Vec<u8>, bool), Error> {
        loop {
            if self.buffer.len() > PIECE_BYTES {
                return Ok((self.buffer.split_to(PIECE_BYTES).to_vec(), false));
            }
            if self.has_ended {
                return Ok((self.buffer.split().to_vec(), true));
            }
            match &mut self.decoder {
                Some(decoder) if !self.compressed.is_empty() => {
                    decoder.push(&self.compressed.split_to(self.compressed.len().min(COMPRESSED_STEP_BYTES)))?;
                    self.buffer.extend_from_slice(&decoder.take());
                }
                _ => self.receive().await?,
            }
        }
    }

    /// Waits for the next frame of the body.
    async fn receive(&mut self) -> Result<(), Error> {
        let frame = tokio::time::timeout(IDLE_TIMEOUT, self.body.frame()).await;
        let frame = frame.map_err(|_| {
            let detail = format!("no data arrived for {} s: resume the upload", IDLE_TIMEOUT.as_secs());
            TOO_SLOW.refuse(detail).at("file.upload")
        })?;
        let Some(frame) = frame else { return self.end() };
        let frame = frame.map_err(|error| bad(&format!("the body was interrupted: {error}")))?;
        // Trailers are ignored.
        if let Ok(data) = frame.into_data() {
            self.arrived += data.len() as i64;
            if let Some(digest) = &mut self.compressed_digest {
                digest.update(&data);
            }
            match self.decoder {
                Some(_) => self.compressed = data,
                None => self.buffer.extend_from_slice(&data),
            }
        }
        Ok(())
    }

    fn end(&mut self) -> Result<(), Error> {
        // An HTTP/2 request that the client cancels looks like a complete request, so check the length.
        if self.length.is_some_and(|length| length != self.arrived) {
            return Err(bad(&format!("the body ended after {} bytes, short of its Content-Length", self.arrived)));
        }
        if let Some(decoder) = self.decoder.take() {
            self.buffer.extend_from_slice(&decoder.finish()?);
        }
        self.has_ended = true;
        Ok(())
    }

    /// Reads all pieces and returns their digest, computed as the service does.
    pub async fn digest(&mut self) -> Result<String, Error> {
        let mut digest = [0; 32];
        loop {
            let (piece, is_last) = self.next().await?;
            if !piece.is_empty() {
                digest = blob::digest(digest, &piece);
            }
            if is_last {
                return Ok(sdk::hex(&digest));
            }
        }
    }
}
