//! The operator's policy: which hosts may be called, and which proxy is used.

use crate::api::NOT_ALLOWED;
use base64::prelude::{BASE64_STANDARD, Engine};
use sdk::fetch::{FetchOptions, Host, Url};
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_support_network::address::host_and_port;
use std::time::Duration;

pub static ACCOUNTS: Setting =
    Setting::text("tunnel.accounts", "The accounts that may use the tunnel, separated by commas, or * for all.")
        .default("*");
pub static BLOCKLIST: Setting = Setting::text(
    "tunnel.blocklist",
    "Hosts that the tunnel does not call, one per line or separated by commas. A domain includes its subdomains, and # \
     starts a comment.",
)
.validated(|list| blocked_hosts(list).try_for_each(|host| host.map(drop)));
pub static PROXY: Setting =
    Setting::url("tunnel.proxy", "An HTTP proxy for the tunnel's requests, in place of outbound.proxy.");
pub static TOKEN: Setting =
    Setting::text("tunnel.token", "The credentials for tunnel.proxy, as USER:PASSWORD or as a bearer token.").secret();
static PER_MINUTE: Setting =
    Setting::number("tunnel.calls_per_minute", "The most requests that one account may send in a minute.")
        .default("60");
pub static CALLS: Allowance = Allowance::per(Duration::from_secs(60), "tunnel", &PER_MINUTE);

pub fn check_account(cx: &Cx) -> Result<()> {
    let account = cx.account();
    match entries(&cx.settings().require(&ACCOUNTS)?).any(|entry| entry == "*" || entry == &*account) {
        true => Ok(()),
        false => Err(NOT_ALLOWED.because("request not allowed: this account is not in tunnel.accounts")),
    }
}

pub fn check_url(cx: &Cx, url: &Url) -> Result<()> {
    if url.port < 1024 && !matches!(url.port, 80 | 443) {
        return Err(NOT_ALLOWED.because("request not allowed: the port must be 80, 443, or 1024 or higher"));
    }
    let (list, host) = (cx.settings().get(&BLOCKLIST)?.unwrap_or_default(), canonical(&url.host));
    let covers =
        |blocked: String| host.strip_suffix(&blocked).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    match blocked_hosts(&list).flatten().any(covers) {
        true => Err(NOT_ALLOWED.because("request not allowed")),
        false => Ok(()),
    }
}

pub fn options(cx: &Cx) -> Result<FetchOptions> {
    let Some(proxy) = cx.settings().get(&PROXY)? else { return Ok(FetchOptions::default()) };
    let authorization = cx.settings().get(&TOKEN)?.map(|token| match token.contains(':') {
        true => format!("Basic {}", BASE64_STANDARD.encode(token)),
        false => format!("Bearer {token}"),
    });
    Ok(FetchOptions::default().proxy(proxy, authorization))
}

fn entries(list: &str) -> impl Iterator<Item = &str> {
    let lines = list.lines().map(|line| line.split_once('#').map_or(line, |(line, _comment)| line));
    lines.flat_map(|line| line.split(|c: char| c == ',' || c.is_whitespace())).filter(|entry| !entry.is_empty())
}

fn blocked_hosts(list: &str) -> impl Iterator<Item = Result<String, String>> {
    entries(list).map(|entry| match host_and_port(entry.trim_start_matches(['*', '.'])) {
        Ok((host, _port)) => Ok(canonical(&host)),
        Err(why) => Err(format!("{entry:?}: {why}")),
    })
}

/// Returns the same text for every spelling of a host.
fn canonical(host: &Host) -> String {
    match host {
        Host::Name(name) => name.trim_end_matches('.').into(),
        Host::Address(address) => address.to_canonical().to_string(),
    }
}
