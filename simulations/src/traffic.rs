//! The types for traffic into and out of a simulated cluster: client calls, and requests to external servers.

use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use wire::rpc::RequestId;
use wire::{Endpoint, Error};

/// A call as a client sends it.
#[derive(Clone)]
pub struct ClientCall {
    pub account: Arc<str>,
    pub endpoint: Endpoint,
    pub request_id: RequestId,
    pub body: Bytes,
    pub left: Duration,
}

/// A response or stream event that a client receives.
#[derive(Clone, Debug)]
pub enum ClientEvent {
    Reply(Result<Bytes, Error>),
    /// The stream is live.
    Live,
    Item(Result<Bytes, Error>),
    End,
}

/// A request that an external server received.
#[derive(Clone, Debug)]
pub struct OutboundRequest {
    pub url: String,
    pub headers: Vec<(String, String)>,
}

impl OutboundRequest {
    /// The value of a header, by its name in lower case.
    pub fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(header, _)| header == name).map_or("", |(_, value)| value)
    }
}
