//! Sends an HTTP/1.1 request and follows its redirects.

use crate::body::{Opened, Reader, broken, too_large};
use crate::dial::{Target, secure};
use crate::pool::{Connection, IDLE_MAX, Outgoing};
use crate::proxy::Proxy;
use crate::{Client, Permit};
use futures::future::BoxFuture;
use futures::stream::{BoxStream, TryStreamExt};
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::Request;
use hyper::body::{Body, Bytes, Frame};
use hyper::header::{ACCEPT_ENCODING, CONTENT_LENGTH, HOST, HeaderName, HeaderValue, LOCATION, USER_AGENT};
use sdk::fetch::{
    BAD_ANSWER, BAD_FETCH, ChosenBy, Fetch, FetchOptions, Fetched, Method, NO_ANSWER, OUTBOUND_BUSY, Policy, Redirects,
    Streamed, Url,
};
use sdk::runtime::Outbound;
use sdk::{Error, Result};
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};
use wire::error::Outcome;

/// The longest idle time of a connection that is reused for a request with side effects. It is below the keep-alive
/// time of common servers, because such a request cannot be retried if the server closes the connection while it is
/// sent.
const IDLE_MAX_FOR_EFFECTS: Duration = Duration::from_secs(1);
/// The time that a pooled connection gets to finish its previous exchange.
const READY_WITHIN: Duration = Duration::from_millis(100);

/// The state of one request while its redirects are followed.
struct Call {
    client: Client,
    fetch: Fetch,
    url: Url,
    options: FetchOptions,
    /// The streamed body and its length if that is known, until it is sent.
    upload: Option<(Outgoing, Option<u64>)>,
    is_sent: bool,
}

impl Outbound for Client {
    fn fetch(&self, fetch: Fetch, url: Url) -> BoxFuture<'static, Result<Fetched>> {
        let max_body = fetch.max_body;
        let call = Call::new(self, fetch, url, FetchOptions::default());
        Box::pin(async move {
            let (streamed, announced_bytes) = call.open().await?;
            if announced_bytes > max_body as u64 {
                return Err(too_large(max_body));
            }
            streamed.read().await
        })
    }

    fn open(&self, fetch: Fetch, url: Url, options: FetchOptions) -> BoxFuture<'static, Result<Streamed>> {
        let call = Call::new(self, fetch, url, options);
        Box::pin(async move { Ok(call.open().await?.0) })
    }
}

impl Client {
    /// Sends a request like [`Outbound::open`], but with a streamed body. Such a body cannot be sent twice, so a
    /// redirect is followed only if it drops the body.
    pub fn upload(
        &self,
        fetch: Fetch,
        options: FetchOptions,
        body: BoxStream<'static, Result<Vec<u8>>>,
        length: Option<u64>,
    ) -> BoxFuture<'static, Result<Streamed>> {
        let call = fetch.check_with(&options).map(|url| {
            let (grants, account, host) = (self.grants.clone(), options.account.clone(), url.host.clone());
            // A package may lose its grant while it is sending.
            let frames = body.and_then(move |piece| {
                let (grants, account, host) = (grants.clone(), account.clone(), host.clone());
                async move { grants.check(account.as_ref(), &host).await.map(|()| Frame::data(Bytes::from(piece))) }
            });
            let body = StreamBody::new(frames).boxed_unsync();
            Call { upload: Some((body, length)), ..Call::new(self, fetch, url, options) }
        });
        Box::pin(async move { Ok(call?.open().await?.0) })
    }
}

impl Call {
    fn new(client: &Client, fetch: Fetch, url: Url, options: FetchOptions) -> Call {
        Call { client: client.clone(), fetch, url, options, upload: None, is_sent: false }
    }

    /// Returns the final response, and a lower bound on the size of its body on the wire.
    async fn open(mut self) -> Result<(Streamed, u64)> {
        let (host, limit) = (self.url.host.clone(), self.fetch.timeout);
        let mut deadline = Instant::now() + limit;
        let late = NO_ANSWER.refuse(format!("{host}: no answer within {limit:?}"));
        let opened = self.follow(&mut deadline, &late).await;
        // An earlier request in the redirect chain may have had an effect, whatever happened to the last one.
        let opened = opened.map_err(|error| if self.is_sent { error.with_outcome(Outcome::Unknown) } else { error })?;
        let announced_bytes = opened.response.body().size_hint().lower();
        let decodes = match self.options.policy {
            // A part of a compressed body cannot be decoded.
            Policy::Script => self.fetch.method != Method::Head && opened.response.status() != 206,
            _ => accept_encoding(&self.fetch, self.options.policy).is_some(),
        };
        let (head, reader) = Reader::new(opened, self.url, decodes, self.options.policy);
        let body = reader.until(deadline, late.with_outcome(Outcome::Unknown));
        Ok((Streamed::new(head, body, self.fetch.max_body), announced_bytes))
    }

    async fn follow(&mut self, deadline: &mut Instant, late: &Error) -> Result<Opened> {
        let (policy, redirects_max) = (self.options.policy, self.options.policy.redirects_max());
        for hop in 0..=redirects_max {
            let is_upload = self.upload.is_some();
            let permit = self.admit(deadline, late).await?;
            let opened = timeout_at(*deadline, self.hop(permit)).await.map_err(|_| late.clone())??;
            let status = opened.response.status().as_u16();
            let is_followed = self.options.redirects == Redirects::Follow && matches!(status, 301..=303 | 307 | 308);
            let location = opened.response.headers().get(LOCATION).filter(|_| is_followed);
            let Some(location) = location.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()) else {
                return Ok(opened);
            };
            if hop < redirects_max
                && let Some((fetch, url)) = self.fetch.redirected_with(policy, &self.url, status, &location)?
            {
                if is_upload && fetch.method != Method::Get {
                    let why = "a redirect requires the body again, but a streamed body cannot be resent";
                    return Err(BAD_ANSWER.refuse(format!("{}: {why}", self.url.host)));
                }
                if !url.is_same_server(&self.url) {
                    self.options.chosen_by = ChosenBy::Caller;
                }
                (self.fetch, self.url) = (fetch, url);
            }
        }
        Err(BAD_ANSWER.refuse(format!("{}: more than {redirects_max} redirects", self.url.host)))
    }

    /// Waits until the next request may start. The wait of deployed code postpones `deadline`.
    async fn admit(&mut self, deadline: &mut Instant, late: &Error) -> Result<Permit> {
        let Call { client, url, options, is_sent, .. } = self;
        let target = Target { host: &url.host, port: url.port, chosen_by: options.chosen_by };
        if options.policy != Policy::Script {
            return match timeout_at(*deadline, client.admit(options.account.as_ref(), target)).await {
                Ok(admitted) => admitted,
                Err(_) if *is_sent => Err(late.clone()),
                Err(_) => Err(OUTBOUND_BUSY.refuse(format!("{}: too many calls are in flight", url.host))),
            };
        }
        client.grants.check(options.account.as_ref(), target.host).await?;
        client.check(target)?;
        let (started, host_limit) = (Instant::now(), client.configs.script_connections());
        let permit = client.scripts.take_observed(options, url.host.to_string(), host_limit).await;
        *deadline += started.elapsed();
        // The node may have been paused during the wait.
        client.check_enabled()?;
        Ok(permit)
    }

    async fn hop(&mut self, permit: Permit) -> Result<Opened> {
        let Call { client, fetch, url, options, upload, is_sent } = self;
        let target = Target { host: &url.host, port: url.port, chosen_by: options.chosen_by };
        let config = client.configs.current().await?;
        let authorization = options.proxy_authorization.as_deref();
        let own_proxy = options.proxy.as_deref().map(|url| Proxy::with_authorization(url, authorization));
        let own_proxy = own_proxy.transpose().map_err(|why| BAD_FETCH.refuse(format!("proxy: {why}")))?;
        let is_pooled = target.chosen_by == ChosenBy::Operator && own_proxy.is_none() && upload.is_none();
        let pooled_in = is_pooled.then(|| config.clone());
        let mut request = request(fetch, url, &config.agent, options)?;
        // hyper sends no length for an empty body, which some servers answer with 411.
        if upload.is_none()
            && fetch.body.is_empty()
            && matches!(fetch.method, Method::Post | Method::Put | Method::Patch)
        {
            request.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from_static("0"));
        }
        let whole = |body: Full<Bytes>| body.map_err(|never| match never {}).boxed_unsync();

        let is_safe = matches!(fetch.method, Method::Get | Method::Head | Method::Options);
        let idle_max = if is_safe { IDLE_MAX } else { IDLE_MAX_FOR_EFFECTS };
        if let Some(mut connection) = pooled_in.as_ref().and_then(|config| config.pool.take(url, idle_max))
            && let Ok(Ok(())) = timeout(READY_WITHIN, connection.sender.ready()).await
        {
            let was_sent = std::mem::replace(is_sent, true);
            match connection.sender.try_send_request(request.clone().map(whole)).await {
                Ok(response) => return Ok(Opened { response, connection, pooled_in, permit }),
                // The server has closed the idle connection, and nothing was written to it.
                Err(error) if error.message().is_some() => *is_sent = was_sent,
                Err(_) if is_safe => {}
                Err(error) => return Err(broken(&url.host, error.into_error())),
            }
        }

        let proxy = own_proxy.as_ref().or_else(|| config.proxy_for(&url.host));
        let stream = client.reach_server(&config, target, proxy).await.map_err(|error| error.at(&url.host))?;
        let stream = if url.https { secure(&config, &url.host, stream).await? } else { stream };
        let mut connection = Connection::over(stream).await.map_err(|why| broken(&url.host, why))?;
        let request = match upload.take() {
            Some((body, length)) => {
                request.headers_mut().extend(length.map(|length| (CONTENT_LENGTH, HeaderValue::from(length))));
                request.map(|_| body)
            }
            None => request.map(whole),
        };
        *is_sent = true;
        let response = connection.sender.send_request(request).await.map_err(|why| broken(&url.host, why))?;
        Ok(Opened { response, connection, pooled_in, permit })
    }
}

/// Returns the `Accept-Encoding` that the client adds. It asks for no compression if the caller sets that header or
/// `Range`, or for `HEAD`, which must report the uncompressed size.
fn accept_encoding(fetch: &Fetch, policy: Policy) -> Option<&'static str> {
    let has = |wanted: &str| fetch.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(wanted));
    match policy {
        _ if fetch.method == Method::Head || has("accept-encoding") => None,
        Policy::Script => Some(if has("range") { "identity" } else { "gzip, deflate" }),
        _ => (!has("range")).then_some("gzip"),
    }
}

fn request(fetch: &Fetch, url: &Url, agent: &str, options: &FetchOptions) -> Result<Request<Full<Bytes>>> {
    let bad = |why: String| BAD_FETCH.refuse(why);
    let value = |name: &str, text: &str| {
        // The Fetch standard sends one byte for each character. Text that does not fit is sent as UTF-8.
        let latin1: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(c).ok()).collect();
        let bytes = latin1.as_deref().filter(|_| options.policy == Policy::Script).unwrap_or(text.as_bytes());
        HeaderValue::from_bytes(bytes).map_err(|_| bad(format!("headers: {name}")))
    };
    let mut request = Request::new(Full::new(Bytes::from(fetch.body.clone())));
    *request.method_mut() = options.method_name(fetch).parse().map_err(|_| bad("method".into()))?;
    *request.uri_mut() = url.path.parse().map_err(|why| bad(format!("url: {why}")))?;
    let headers = request.headers_mut();
    headers.insert(HOST, value("host", &url.authority())?);
    headers.insert(USER_AGENT, value("user-agent", agent)?);
    if let Some(codings) = accept_encoding(fetch, options.policy) {
        headers.insert(ACCEPT_ENCODING, HeaderValue::from_static(codings));
    }
    for (name, text) in &fetch.headers {
        let value = value(name, text)?;
        let name: HeaderName = name.parse().map_err(|_| bad(format!("headers: {name}")))?;
        if name == USER_AGENT {
            headers.remove(&name);
        }
        headers.append(name, value);
    }
    Ok(request)
}
