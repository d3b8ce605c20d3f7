//! The endpoints, errors, requests and responses of the `thumbnail` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { thumbnail [BuiltIn]:
    [ContactsAnyServer] Handler Screenshot(ScreenshotRequest) -> ScreenshotResponse;
}

/// No URL was given.
pub const MISSING_URL: Reason = Reason::bad_request("missing_url");
/// The URL is malformed, or is not `http` or `https`.
pub const BAD_URL: Reason = Reason::bad_request("bad_url");
/// The screenshot is larger than 10 MiB.
pub const TOO_LARGE: Reason = Reason::too_large("too_large");

const URL: Bound = Bound::bytes(1, 2048).missing(MISSING_URL, "missing url");
const WIDTH: Bound = Bound::range(64, 3840).or_zero("800");
const HEIGHT: Bound = Bound::range(64, 2160).or_zero("600");
const WAIT: Bound = Bound::range(1, 15).or_zero("5");

api_types! {
    /// Take a screenshot of a web page.
    pub struct ScreenshotRequest {
        /// The page's URL. The default scheme is https.
        #[schemars(transform = URL.on())]
        pub url: String,
        /// The width of the browser's window in pixels.
        #[schemars(transform = WIDTH.on())]
        pub width: i32,
        /// The height of the browser's window in pixels.
        #[schemars(transform = HEIGHT.on())]
        pub height: i32,
        /// The most seconds to wait for the page to finish loading. Give the call a deadline that is at least five
        /// seconds longer.
        #[schemars(transform = WAIT.on())]
        pub wait: i32,
    }

    /// The stored screenshot.
    pub struct ScreenshotResponse {
        /// The URL of the PNG. Anyone who has it can open it for 30 days.
        #[serde(rename = "imageURL")]
        pub image_url: String,
        /// When the screenshot was taken. It is reused for 10 minutes.
        pub updated: Rfc3339,
    }
}
