//! Takes a screenshot and stores it.

use crate::api::*;
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_image::UploadRequest;
use service_support_common::inner;
use service_support_network::browser::{NO_BROWSER, NodeBrowser, Shot};
use service_support_network::{Cache, address};
use std::time::Duration;

pub static BROWSER: Setting = Setting::text(
    "thumbnail.browser",
    "The path of Chromium or Chrome on the nodes. Without it, their usual names are looked up in PATH.",
)
.validated(|path| match path.rsplit('/').next().is_some_and(|name| name.to_lowercase().contains("chrom")) {
    true => Ok(()),
    false => Err("expected the path of Chromium or Chrome, such as /usr/bin/chromium".into()),
});
static PER_MINUTE: Setting = Setting::number(
    "thumbnail.calls_per_minute",
    "The most screenshots that one account may take in a minute. Cached ones do not count.",
)
.default("20");
pub static CALLS: Allowance = Allowance::per(Duration::from_secs(60), "thumbnail", &PER_MINUTE);

const CACHED_FOR: Duration = Duration::from_secs(600);
const STORED_SECONDS: i64 = 30 * 86_400;
const PNG_BYTES_MAX: usize = 10 << 20;

pub async fn screenshot(cx: Cx, req: ScreenshotRequest) -> Result<ScreenshotResponse> {
    let url = address::web_url(&req.url).map_err(|why| BAD_URL.because(format!("url: {why}")))?;
    let or = |value: i32, default| if value == 0 { default } else { value.unsigned_abs() };
    let (width, height, wait) = (or(req.width, 800), or(req.height, 600), or(req.wait, 5));
    let load = async {
        CALLS.spend(&cx, 1).await?;
        let png = take(&cx, Some(url.to_string()), (width, height), wait).await?;
        if png.len() > PNG_BYTES_MAX {
            return Err(TOO_LARGE.because("the screenshot is larger than 10 MiB: ask for a smaller size"));
        }
        // The upload gets a new request id, because a retry takes a different picture, and a different upload under the
        // same id would be refused (P12).
        let fresh = cx.under(&format!(" thumbnail {}", sdk::hex(&cx.node_context().random::<16>())));
        let upload = UploadRequest { file: Bytes(png), ttl: STORED_SECONDS, ..Default::default() };
        Ok((Stored(inner::call(&fresh, upload).await?.url), CACHED_FOR))
    };
    let cached = Cache::<Stored, 1024>::get(&cx, format!("{width} {height} {wait} {url}"), load).await?;
    Ok(ScreenshotResponse { image_url: cached.value.0, updated: cached.at })
}

/// The URL of a stored screenshot.
#[derive(Clone)]
struct Stored(String);

pub async fn check(cx: Cx) -> Result<String> {
    take(&cx, None, (64, 64), 1).await.map(|_| "the browser took a screenshot of an empty page".into())
}

async fn take(cx: &Cx, url: Option<String>, (width, height): (u32, u32), wait_seconds: u32) -> Result<Vec<u8>> {
    let browser = cx.node_context().resource::<NodeBrowser>();
    let browser = browser.ok_or_else(|| NO_BROWSER.refuse("this node cannot run a browser"))?;
    let (wait, program) = (Duration::from_secs(wait_seconds.into()), cx.settings().get(&BROWSER)?);
    browser.0.screenshot(Shot { url, width, height, wait, program, account: cx.account() }).await
}
