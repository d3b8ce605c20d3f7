//! Builds the request, sends it, and converts the response.

use super::policy;
use crate::api::*;
use base64::prelude::{BASE64_STANDARD, Engine};
use sdk::fetch::{FORBIDDEN_ADDRESS, Fetch, Fetched, Url};
use sdk::prelude::*;
use service_support_network::{address, http};
use std::collections::BTreeMap;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);
const REDIRECTS_MAX: usize = 5;
const BODY_BYTES_MAX: usize = 5 << 20;
/// Hop-by-hop headers, which the node's client sets itself. Headers that start with `proxy-` are dropped too.
const DROPPED: &[&str] =
    &["connection", "content-length", "expect", "host", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"];

pub async fn send(cx: Cx, req: SendRequest) -> Result<SendResponse> {
    let redirects_max = if req.no_redirects { 0 } else { REDIRECTS_MAX };
    let (fetch, url) = request(req)?;
    policy::check_account(&cx)?;
    policy::CALLS.spend(&cx, 1).await?;
    let exchange = async {
        let reply = http::follow(&cx, fetch, policy::options(&cx)?, redirects_max, |url| policy::check_url(&cx, url));
        reply.await?.read_prefix(BODY_BYTES_MAX + 1).await
    };
    let (result, account): (Result<Fetched>, _) = (exchange.await, cx.account());
    match &result {
        Ok(reply) => {
            tracing::info!(%account, host = %url.host, status = reply.status, bytes = reply.body.len(), "tunnel request")
        }
        Err(error) => tracing::info!(%account, host = %url.host, error = %error.reason, "tunnel request"),
    }
    result.map(response).map_err(|error| match error.is(&FORBIDDEN_ADDRESS) {
        true => Error { detail: "cannot send to private ip".into(), ..error },
        false => error,
    })
}

fn request(req: SendRequest) -> Result<(Fetch, Url)> {
    let target = match (address::trim(&req.url), address::trim(&req.host), req.path.trim()) {
        ("", "", _) => return Err(MISSING_TARGET.because("missing host or url")),
        // The slash keeps the path from becoming part of the host.
        ("", host, path) => format!("{}/{}", host.trim_end_matches('/'), path.strip_prefix('/').unwrap_or(path)),
        (url, ..) => url.into(),
    };
    let url = address::web_url(&target).and_then(|url| address::strict(&with_params(url, &req.params)));
    let url = url.map_err(|why| BAD_REQUEST.because(format!("url: {why}")))?;
    let is_kept = |(name, _): &(String, String)| {
        let name = name.to_ascii_lowercase();
        !DROPPED.contains(&name.as_str()) && !name.starts_with("proxy-")
    };
    let fetch = Fetch {
        method: http::method(&req.method).map_err(|why| BAD_REQUEST.because(why))?,
        url: url.to_string(),
        headers: req.headers.into_iter().filter(is_kept).collect(),
        body: req.body.into_bytes(),
        timeout: TIMEOUT,
        max_body: BODY_BYTES_MAX + 1,
    };
    fetch.check().map_err(|error| BAD_REQUEST.because(error.detail))?;
    Ok((fetch, url))
}

/// Adds or replaces query parameters. The URL's other parameters keep their exact encoding, because a signature may
/// cover them.
fn with_params(mut url: url::Url, params: &BTreeMap<String, String>) -> url::Url {
    if params.is_empty() {
        return url;
    }
    let is_kept = |pair: &&str| {
        url::form_urlencoded::parse(pair.as_bytes()).next().is_some_and(|(name, _)| !params.contains_key(&*name))
    };
    let kept: Vec<&str> = url.query().unwrap_or_default().split('&').filter(is_kept).collect();
    let kept = kept.join("&");
    url.set_query(Some(&kept));
    url.query_pairs_mut().extend_pairs(params);
    url
}

fn response(Fetched { status, headers, mut body, url }: Fetched) -> SendResponse {
    let mut response = SendResponse::default().status(http::status_line(status)).status_code(status.into()).url(url);
    for (name, value) in headers {
        if name == "set-cookie" {
            response.cookies.push(value.clone());
        }
        response.headers.entry(title_case(&name)).and_modify(|joined| *joined += &format!(",{value}")).or_insert(value);
    }
    response.truncated = body.len() > BODY_BYTES_MAX;
    body.truncate(BODY_BYTES_MAX);
    // A text that was truncated in the middle of a character must not be treated as binary.
    if let Some(cut) = str::from_utf8(&body).err().filter(|error| response.truncated && error.error_len().is_none()) {
        body.truncate(cut.valid_up_to());
    }
    match String::from_utf8(body) {
        Ok(text) => response.body(text),
        Err(binary) => response.body(BASE64_STANDARD.encode(binary.as_bytes())).encoding("base64".into()),
    }
}

/// Turns `content-type` into `Content-Type`.
fn title_case(name: &str) -> String {
    let before = std::iter::once('-').chain(name.chars());
    name.chars().zip(before).map(|(c, before)| if before == '-' { c.to_ascii_uppercase() } else { c }).collect()
}
