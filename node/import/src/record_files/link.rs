//! Sends a large file to the link of `db.BeginUpload`, over HTTP.

use hyper::{Method, Request};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use std::fs::File;
use std::os::unix::fs::FileExt;

/// A multiple of 256 KiB, as the link requires.
const PART_BYTES: u64 = 4 << 20;

/// Sends what the link still lacks. If the link takes no more, `db.FinishUpload` says why.
pub async fn send(target: &ConnectArgs, link: &str, file: &File, size: u64) -> Result<(), Failure> {
    let url = at_node(&target.address()?, link);
    let failed = |why: String| Failure::Run(format!("cannot upload a file to {}: {why}", split(&url).0));
    let ca = target.resolved_ca().unwrap_or_default();
    let http = node_egress::for_backups(Default::default(), &ca.to_string_lossy()).map_err(failed)?;
    let exchange = async |method: Method, headers: &[(&str, String)], body: Vec<u8>| {
        let head = Request::builder().method(method).uri(&url);
        let head = headers.iter().fold(head, |head, (name, value)| head.header(*name, value));
        http(head.body(body.into()).map_err(|why| failed(why.to_string()))?).await.map_err(failed)
    };
    let state = exchange(Method::HEAD, &[], vec![]).await?;
    let header = |name: &str| state.headers().get(name).and_then(|value| value.to_str().ok());
    let offset = header("Upload-Offset").and_then(|offset| offset.parse::<u64>().ok());
    let Some(mut at) = offset.filter(|_| header("Upload-Complete") != Some("?1")) else { return Ok(()) };
    while at < size {
        let end = size.min(at + PART_BYTES);
        let mut part = vec![0; (end - at) as usize];
        file.read_exact_at(&mut part, at).map_err(|why| failed(why.to_string()))?;
        let headers = [("Upload-Offset", at.to_string()), ("Upload-Complete", format!("?{}", u8::from(end == size)))];
        let response = exchange(Method::PUT, &headers, part).await?;
        if !response.status().is_success() {
            return Err(failed(format!("{} {:.200}", response.status(), String::from_utf8_lossy(response.body()))));
        }
        at = end;
    }
    Ok(())
}

/// Every node serves a link, so a command that reaches its node through a URL uses that for the link too.
fn at_node(address: &str, link: &str) -> String {
    if address.contains("://") { format!("{}{}", split(address).0, split(link).1) } else { link.into() }
}

/// Returns the origin of a URL, and the rest.
fn split(url: &str) -> (&str, &str) {
    url.split_at(url.match_indices('/').nth(2).map_or(url.len(), |(at, _)| at))
}
