//! The definition of the `thumbnail` service: its settings, endpoint, errors and example.

mod screenshot;

use crate::api::*;
use sdk::Service;
use sdk::fetch::{FORBIDDEN_ADDRESS, NO_ANSWER};
use service_support_network::browser::{BROWSER_BUSY, NO_BROWSER, PAGE_FAILED};

/// Returns the definition of the `thumbnail` service.
pub fn service() -> Service {
    let image_url =
        "http://localhost:8080/images/HoY-G9Jv8TZLAU8qjkFHa6234hMe/12056e59-5d56-40f6-aef0-90f0cd25a209.png?v=0";
    Service::new("thumbnail", "Take a screenshot of a web page")
        .category("media")
        .setting(&screenshot::BROWSER)
        .allowance(&screenshot::CALLS)
        .provider_check(screenshot::check)
        .handler(screenshot::screenshot)
        .refuses::<ScreenshotRequest>(&[
            MISSING_URL,
            BAD_URL,
            FORBIDDEN_ADDRESS,
            TOO_LARGE,
            BROWSER_BUSY,
            PAGE_FAILED,
            NO_BROWSER,
            NO_ANSWER,
        ])
        .example(
            "Take a square screenshot",
            ScreenshotRequest::default().url("https://example.com".into()).width(600).height(600),
            ScreenshotResponse::default().image_url(image_url.into()),
        )
}
