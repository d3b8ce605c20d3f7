//! The interface to the node's headless browser.

use futures::future::BoxFuture;
use sdk::{Reason, Result};
use std::sync::Arc;
use std::time::Duration;

/// The node has no browser, or it does not start. The detail says what an operator can do.
pub const NO_BROWSER: Reason = Reason::unavailable("no_browser");
/// Too many pages are waiting for the browser.
pub const BROWSER_BUSY: Reason = Reason::too_many("browser_busy");
/// The browser could not load the page.
pub const PAGE_FAILED: Reason = Reason { code: 502, word: "page_failed" };

/// A page to take a picture of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shot {
    /// An `http` or `https` URL, or `None` for an empty page.
    pub url: Option<String>,
    pub width: u32,
    pub height: u32,
    /// The longest wait for the page to finish loading. The picture then shows what has arrived.
    pub wait: Duration,
    /// The browser's path or name. With `None` the usual names are tried.
    pub program: Option<String>,
    pub account: Arc<str>,
}

/// A browser that loads only the addresses that the address guard (the node's check of outbound connections) allows.
pub trait Browser: Send + Sync {
    /// Returns a PNG of the page's viewport.
    fn screenshot(&self, shot: Shot) -> BoxFuture<'_, Result<Vec<u8>>>;
}

/// The resource that holds the node's browser.
pub struct NodeBrowser(pub Arc<dyn Browser>);
