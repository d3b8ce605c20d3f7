//! Outbound requests with options, whose response is read as it arrives.

use super::{ANSWER_TOO_LARGE, Fetch, Fetched, Method, Policy};
use crate::{Cx, Result};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::BoxStream;
use std::sync::Arc;
use wire::Outcome;

/// Who chose the URL of a request, which decides the addresses that it may reach.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ChosenBy {
    /// A caller or another server chose the URL, so it must pass the check for forbidden addresses.
    #[default]
    Caller,
    /// A setting names the server, so its address may be private and its connections are pooled. If it redirects to
    /// another server, the new URL is treated as chosen by a caller.
    Operator,
}

/// What to do with a redirect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Redirects {
    /// Follow at most [`Policy::redirects_max`] redirects.
    #[default]
    Follow,
    /// Return the redirect as the response.
    Return,
}

/// A function that is called with `true` when a request starts to wait for one of the node's connections, and with
/// `false` when the wait ends or is cancelled.
#[derive(Clone)]
pub struct QueueObserver(pub Arc<dyn Fn(bool) + Send + Sync>);

impl PartialEq for QueueObserver {
    fn eq(&self, other: &QueueObserver) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for QueueObserver {}

/// The options of [`Cx::open`]. The defaults are those of [`Cx::fetch`].
#[derive(Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FetchOptions {
    pub chosen_by: ChosenBy,
    pub redirects: Redirects,
    /// An HTTP proxy for this request, in place of the cluster's. It must come from a setting.
    pub proxy: Option<String>,
    /// The value of the `Proxy-Authorization` header, which only `proxy` receives.
    pub proxy_authorization: Option<String>,
    /// The calling account, whose share of the node's connections the request uses. [`Cx::open`] sets it.
    pub account: Option<Arc<str>>,
    pub policy: Policy,
    /// A method that [`Method`] lacks, such as `PROPFIND`. It is sent in place of [`Method::Put`], whose rules for
    /// redirects and retries it shares.
    pub other_method: Option<String>,
    /// Observes the waits of a request under [`Policy::Script`].
    pub on_queue: Option<QueueObserver>,
}

impl FetchOptions {
    /// Returns the name of the method with which `fetch` is sent.
    pub fn method_name(&self, fetch: &Fetch) -> &str {
        self.other_method.as_deref().filter(|_| fetch.method == Method::Put).unwrap_or(fetch.method.name())
    }

    /// Sets who chose the URL.
    pub fn chosen_by(self, chosen_by: ChosenBy) -> FetchOptions {
        FetchOptions { chosen_by, ..self }
    }

    /// Sets what is done with a redirect.
    pub fn redirects(self, redirects: Redirects) -> FetchOptions {
        FetchOptions { redirects, ..self }
    }

    /// Sets the proxy and its credentials.
    pub fn proxy(self, url: impl Into<String>, authorization: Option<String>) -> FetchOptions {
        FetchOptions { proxy: Some(url.into()), proxy_authorization: authorization, ..self }
    }
}

/// A response whose body has not been read yet. Dropping it ends the request.
#[non_exhaustive]
pub struct Streamed {
    /// The status, headers and final URL. Its `body` is empty.
    pub head: Fetched,
    /// The pieces of the body, decompressed. They end with an error after [`Fetch::max_body`] bytes or at
    /// [`Fetch::timeout`].
    pub body: BoxStream<'static, Result<Bytes>>,
}

impl Streamed {
    /// Joins a head and a body, and makes the body end with an error once it exceeds `max_body` bytes.
    pub fn new(head: Fetched, body: BoxStream<'static, Result<Bytes>>, max_body: usize) -> Streamed {
        let too_large = move || {
            ANSWER_TOO_LARGE
                .refuse(format!("the response has more than {max_body} bytes"))
                .with_outcome(Outcome::Unknown)
        };
        let limited = futures::stream::try_unfold((body, Some(max_body)), move |(mut body, left)| async move {
            let left = left.ok_or_else(too_large)?;
            let Some(piece) = body.next().await.transpose()? else { return Ok(None) };
            // The part within the limit is still delivered, for readers that want only a prefix.
            Ok(Some((piece.slice(..piece.len().min(left)), (body, left.checked_sub(piece.len())))))
        });
        Streamed { head, body: limited.fuse().boxed() }
    }

    /// Wraps a response that has already been read.
    pub fn complete(mut fetched: Fetched, max_body: usize) -> Streamed {
        let body = Bytes::from(std::mem::take(&mut fetched.body));
        Streamed::new(fetched, futures::stream::iter([Ok(body)]).boxed(), max_body)
    }

    /// Returns the next piece of the body, or `None` at its end.
    pub async fn next_piece(&mut self) -> Result<Option<Bytes>> {
        self.body.next().await.transpose()
    }

    /// Reads the whole body.
    pub async fn read(self) -> Result<Fetched> {
        self.read_prefix(usize::MAX).await
    }

    /// Reads at most `bytes` of the body and drops the rest.
    pub async fn read_prefix(mut self, bytes: usize) -> Result<Fetched> {
        while self.head.body.len() < bytes
            && let Some(piece) = self.next_piece().await?
        {
            self.head.body.extend_from_slice(&piece);
        }
        self.head.body.truncate(bytes);
        Ok(self.head)
    }
}

impl Cx {
    /// Sends a request like [`Cx::fetch`], and returns as soon as the head of the response has arrived.
    pub async fn open(&self, fetch: Fetch, options: FetchOptions) -> Result<Streamed> {
        let url = fetch.check_with(&options)?;
        let options = FetchOptions { account: Some(self.account()), ..options };
        self.node_context().services().open(fetch, url, options).await
    }
}
