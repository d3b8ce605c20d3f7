//! Takes screenshots with a headless Chromium.
//!
//! Each page gets a new browser process with an empty profile (`process`), which is driven over a pipe (`devtools`). Its
//! only way to the network is a proxy inside the node, which applies the address guard to every connection (`gateway`).

mod devtools;
mod gateway;
mod process;

use crate::Client;
use crate::permits::{Limits, Permits};
use devtools::{Failure, Session};
use futures::future::BoxFuture;
use gateway::Gateway;
use process::Process;
use sdk::fetch::{ChosenBy, NO_ANSWER};
use sdk::{Error, Result};
use service_support_network::browser::{BROWSER_BUSY, Browser, NO_BROWSER, PAGE_FAILED, Shot};
use service_support_network::{Sockets, Target, UNKNOWN_HOST, address};
use std::time::Duration;
use tokio::sync::Semaphore;

const PAGES_AT_ONCE: usize = 2;
const PAGES_WAITING: usize = 20;
/// The browser is killed after this long.
const PAGE_TIME_MAX: Duration = Duration::from_secs(20);

pub(crate) struct Chromium {
    client: Client,
    places: Semaphore,
    /// The permits to run a browser. At most two pages of an account compete for them at a time, and its other pages
    /// queue behind those, so accounts take turns.
    turns: Permits,
}

impl Chromium {
    pub(crate) fn new(client: Client) -> Chromium {
        let limits = Limits { node: PAGES_AT_ONCE, account: PAGES_AT_ONCE, host: PAGES_AT_ONCE };
        Chromium { client, places: Semaphore::new(PAGES_AT_ONCE + PAGES_WAITING), turns: Permits::new(limits) }
    }

    async fn take(&self, shot: Shot) -> Result<Vec<u8>> {
        self.client.check_enabled()?;
        let program = process::find(shot.program.as_deref())?;
        if let Some(url) = &shot.url {
            self.check(url, &shot).await?;
        }
        let busy = |_| BROWSER_BUSY.refuse("too many pages are waiting for the browser").retry_after_ms(5000);
        let _place = self.places.try_acquire().map_err(busy)?;
        let _turn = self.turns.take(Some(&shot.account), String::new()).await;

        let cannot_start = |why| NO_BROWSER.refuse(format!("the browser cannot be started: {why}"));
        let gateway = Gateway::start(self.client.clone()).await.map_err(cannot_start)?;
        let (process, input, output) = Process::start(&program, gateway.port()).await.map_err(cannot_start)?;
        let taken = tokio::time::timeout(PAGE_TIME_MAX, Session::new(input, output).screenshot(&shot)).await;
        match taken.map_err(|_| NO_ANSWER.refuse("the page showed nothing within 20 s"))? {
            Ok(png) => Ok(png),
            Err(Failure::Page { url, error }) => Err(gateway
                .failure(&url)
                .unwrap_or_else(|| PAGE_FAILED.refuse(format!("the page cannot be loaded: {error}")))),
            Err(Failure::Browser(why)) => Err(PAGE_FAILED.refuse(format!("the browser failed: {why}"))),
            Err(Failure::Start) => {
                let output = process.output().await;
                tracing::warn!(?program, output, "the browser did not start");
                Err(NO_BROWSER.refuse("the browser did not start: the node's log has its output"))
            }
        }
    }

    /// Refuses a forbidden or unknown host without starting a browser.
    async fn check(&self, url: &str, shot: &Shot) -> Result<()> {
        let url = address::web_url(url).and_then(|url| address::strict(&url)).map_err(|why| PAGE_FAILED.refuse(why))?;
        let target =
            Target { host: url.host, port: url.port, chosen_by: ChosenBy::Caller, account: shot.account.clone() };
        let unknown = |error: Error| if error.is(&UNKNOWN_HOST) { PAGE_FAILED.refuse(error.detail) } else { error };
        self.client.resolve(&target).await.map_err(unknown)
    }
}

impl Browser for Chromium {
    fn screenshot(&self, shot: Shot) -> BoxFuture<'_, Result<Vec<u8>>> {
        Box::pin(self.take(shot))
    }
}
