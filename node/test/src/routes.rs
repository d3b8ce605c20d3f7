//! The public routes of services, such as upload links and the URLs of pictures, as `t.fetch` reaches them.
//!
//! A test sends and receives whole files, so the headers that ask for anything else are refused.

use super::client::{Attempts, Client, Visit, retry};
use super::shards::{KEY, PUBLIC_URL};
use super::timeline::quote;
use actors::call::Answer;
use futures::future::{AbortRegistration, BoxFuture};
use guest::http::{Header, HttpResponse};
use node_server::ingress::METHOD;
use node_server::ingress::simulated::refuse_form;
use rand::Rng;
use sdk::Result;
use sdk::blob::PIECE_BYTES;
use sdk::public::{NO_SUCH_LINK, PublicRequest, Routed, Served, Site};
use serde_json::json;
use wire::endpoint::decode;
use wire::error::reasons::{NO_SUCH_ENDPOINT, PANICKED};
use wire::rpc::RequestId;

/// The value of [`Visit::service`] for a URL that belongs to neither a function nor an app.
pub const SERVICE: &str = "route";

/// The starts of the names of the headers that only a node understands.
const UNSUPPORTED_HEADERS: &[&str] = &["range", "if-", "upload-", "content-range", "content-encoding", "repr-digest"];

/// A link whose account and signature have been verified.
struct Link {
    client: Client,
    routed: Routed,
    account: String,
    request: PublicRequest,
}

/// Sends a request to a link. An error means that the test has a mistake, and the route's own errors are responses.
pub fn visit(client: &Client, visit: Visit, leaves: AbortRegistration) -> BoxFuture<'static, Result<HttpResponse>> {
    let visitor = client.clone();
    client.spawn(leaves, async move {
        let body = quote(&String::from_utf8_lossy(&visit.body.0));
        visitor.world.note(&format!("a visitor sends {} {} {body}", visit.method, visit.path));
        let response = answer(&visitor, visit).await?;
        visitor.world.note(&format!("the visitor gets {}", response.status));
        Ok(response)
    })
}

async fn answer(client: &Client, visit: Visit) -> Result<HttpResponse> {
    let (name, rest) = visit.path.trim_start_matches('/').split_once('/').unwrap_or_default();
    let services = &client.world.program.services;
    let routed = services.values().flat_map(|service| service.routes()).find(|one| one.route.name() == name).cloned();
    let Some(routed) = routed else {
        let reached = "/fn/NAME/…, http://NAME.localhost/… and the links that services return";
        return Err(NO_SUCH_ENDPOINT.refuse(format!("t.fetch reaches {reached}, but not {}", visit.path)));
    };
    if let Some((header, _)) =
        visit.headers.iter().find(|(name, _)| UNSUPPORTED_HEADERS.iter().any(|start| name.starts_with(start)))
    {
        return Err(NO_SUCH_ENDPOINT.refuse(format!("{header}: t.fetch sends and receives only whole files at a link")));
    }
    let response = follow(client, routed, rest, &visit).await;
    Ok(response.unwrap_or_else(|error| HttpResponse::json(error.code, json!(error).to_string())))
}

async fn follow(client: &Client, routed: Routed, rest: &str, visit: &Visit) -> Result<HttpResponse> {
    let route = routed.route;
    let (account, mut request) = Site::new(KEY, PUBLIC_URL.into()).open(&route, rest, client.world.executor.now())?;
    // As on a node, a package has only signed links.
    if wire::installation::split(&account).is_some() && !route.is_signed() {
        return Err(NO_SUCH_LINK.refuse("not found"));
    }
    request.is_head = visit.method == "HEAD";
    let link = Link { client: client.clone(), routed, account: account.to_string(), request };
    match (visit.method.as_str(), route.is_upload()) {
        ("GET" | "HEAD", false) => link.download().await,
        ("HEAD", true) => Ok(progress(&link.call(RequestId::None).await?)),
        ("PUT", true) => link.upload(visit).await,
        (method, _) => Err(METHOD.refuse(format!("{method} is not allowed for this link"))),
    }
}

impl Link {
    async fn download(mut self) -> Result<HttpResponse> {
        let Served { location, content_type, etag, size, mut content, .. } = self.call(RequestId::None).await?;
        if !location.is_empty() {
            return Ok(HttpResponse::default().status(302).headers(vec![Header::new("location", location)]));
        }
        if self.request.is_head {
            content.0.clear();
        }
        while !self.request.is_head && (content.0.len() as u64) < size {
            (self.request.at, self.request.etag) = (content.0.len() as i64, etag.clone());
            let piece = self.call(RequestId::None).await?;
            if piece.etag != etag || piece.content.0.is_empty() {
                return Err(NO_SUCH_LINK.refuse("the content was replaced during the download"));
            }
            content.0.extend(piece.content.0);
        }
        let headers = vec![
            Header::new("content-type", content_type),
            Header::new("content-length", size.to_string()),
            Header::new("etag", format!("\"{etag}\"")),
        ];
        Ok(HttpResponse::default().status(200).headers(headers).body(content))
    }

    async fn upload(mut self, visit: &Visit) -> Result<HttpResponse> {
        let content_type = visit.headers.iter().find(|(name, _)| name == "content-type");
        let whole = &visit.body.0;
        refuse_form(content_type.map_or("", |(_, value)| value.as_str()), whole)?;
        let mut at = 0;
        loop {
            let end = whole.len().min(at + PIECE_BYTES);
            self.request.at = at as i64;
            self.request.content = whole[at..end].to_vec();
            self.request.is_last = end == whole.len();
            if self.request.is_last {
                // Only the piece that completes the upload is not safe to repeat without a request id.
                let id = sdk::hex(&self.client.world.chance().random.random::<[u8; 16]>());
                return Ok(progress(&self.call(RequestId::Caller(id)).await?));
            }
            self.call(RequestId::None).await?;
            at = end;
        }
    }

    /// Calls the route's endpoint until it has an answer.
    async fn call(&self, id: RequestId) -> Result<Served> {
        let body = (self.routed.request)(&self.request)?;
        let attempt = || -> BoxFuture<'static, Result<Served>> {
            let (client, account, endpoint) = (self.client.clone(), self.account.clone(), self.routed.endpoint.clone());
            let (body, id) = (body.clone(), id.clone());
            Box::pin(async move {
                match client.inside_with_id(&account, endpoint, body, id).await? {
                    Answer::Reply(reply) | Answer::Stale(reply) => decode(&reply),
                    Answer::Items(_) => Err(PANICKED.refuse("expected a single reply, but got a stream")),
                }
            })
        };
        // A piece without an id is not repeated early, because it could then arrive after the upload has ended.
        retry(&self.client.world, Attempts { writes: id != RequestId::None, goes_on: false }, attempt).await
    }
}

fn progress(served: &Served) -> HttpResponse {
    let is_complete = !served.etag.is_empty();
    let mut headers = vec![
        Header::new("upload-offset", served.size.to_string()),
        Header::new("upload-complete", if is_complete { "?1" } else { "?0" }),
    ];
    headers.extend(is_complete.then(|| Header::new("etag", format!("\"{}\"", served.etag))));
    HttpResponse::default().status(200).headers(headers)
}
