//! Finds the video in a YouTube URL and builds the HTML that embeds it.

use crate::api::*;
use sdk::prelude::*;
use service_support_web::required;
use url::Url;

const HOSTS: &[&str] = &["youtube.com", "m.youtube.com", "music.youtube.com", "youtube-nocookie.com"];

pub fn embed(_: &NodeContext, req: EmbedRequest) -> Result<EmbedResponse> {
    let (id, start) = parse(&required(&req.url, MISSING_URL, "missing url")?).ok_or_else(|| {
        INVALID_URL.because("invalid url: expected a video such as https://www.youtube.com/watch?v=GWRWZu7XsJ0")
    })?;
    let at = |parameter: &str| start.map(|seconds| format!("{parameter}={seconds}")).unwrap_or_default();
    let embed_url = format!("https://www.youtube.com/embed/{id}{}", at("?start"));
    Ok(EmbedResponse {
        long_url: format!("https://www.youtube.com/watch?v={id}{}", at("&t")),
        short_url: format!("https://youtu.be/{id}{}", at("?t")),
        html_script: format!(
            "<iframe width=\"560\" height=\"315\" src=\"{embed_url}\" title=\"YouTube video player\" frameborder=\"0\" \
             allow=\"accelerometer; autoplay; clipboard-write; encrypted-media; gyroscope; picture-in-picture\" \
             referrerpolicy=\"strict-origin-when-cross-origin\" allowfullscreen></iframe>"
        ),
        embed_url,
    })
}

/// Returns the video's id, which is safe to put into HTML, and the second at which to start.
fn parse(text: &str) -> Option<(String, Option<u32>)> {
    let url = Url::parse(text).or_else(|_| Url::parse(&format!("https://{text}"))).ok()?;
    let host = url.host_str().filter(|_| matches!(url.scheme(), "http" | "https"))?;
    let parameter = |name: &str| url.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.into_owned());
    let path: Vec<&str> = url.path_segments()?.filter(|segment| !segment.is_empty()).collect();
    let id = match (host.strip_prefix("www.").unwrap_or(host), &path[..]) {
        ("youtu.be", [id]) => id.to_string(),
        (host, ["watch"]) if HOSTS.contains(&host) => parameter("v")?,
        (host, ["shorts" | "embed" | "live" | "v", id]) if HOSTS.contains(&host) => id.to_string(),
        _ => return None,
    };
    let is_id = id.len() == 11 && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'));
    let start = parameter("t").or_else(|| parameter("start")).and_then(|time| seconds(&time));
    // The embed URL of a playlist has `videoseries` in place of a video id.
    (is_id && id != "videoseries").then_some((id, start.filter(|seconds| *seconds > 0)))
}

/// Parses a time such as `90`, `90s` or `1h2m3s`.
fn seconds(text: &str) -> Option<u32> {
    text.split_inclusive(['h', 'm', 's']).try_fold(0_u32, |total, part| {
        let unit = if part.ends_with('h') {
            3600
        } else if part.ends_with('m') {
            60
        } else {
            1
        };
        total.checked_add(part.trim_end_matches(['h', 'm', 's']).parse::<u32>().ok()?.checked_mul(unit)?)
    })
}
