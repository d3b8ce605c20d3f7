//! Parses and checks `app.toml`.

use super::{caching, rules};
use crate::api::*;
use guest::settings::TIME_MAX;
use percent_encoding::{percent_decode_str, utf8_percent_encode};
use sdk::prelude::*;
use sdk::settings::parse_duration;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

pub const MANIFEST: &str = "app.toml";
const HEALTH_BYTES_MAX: usize = 256;
/// The most distinct header names that an app may declare. It leaves room in a response for the node's own headers.
const HEADER_NAMES_MAX: usize = 50;
/// The headers that an app may not declare, because the node sets them, they instruct a proxy, or they affect more than
/// one app. A name that ends in a hyphen is a prefix.
const RESERVED_HEADERS: [&str; 22] = [
    "accept-ranges",
    "alt-svc",
    "clear-site-data",
    "commons-",
    "connection",
    "content-encoding",
    "content-length",
    "content-range",
    "etag",
    "expect",
    "keep-alive",
    "location",
    "nel",
    "origin-agent-cluster",
    "proxy-",
    "set-cookie",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "x-accel-",
    "x-sendfile",
];

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Manifest {
    pub module: Option<String>,
    #[serde(rename = "static")]
    pub site: Option<String>,
    spa: bool,
    health: Option<String>,
    respond_early: bool,
    timeout: Option<u32>,
    routes: Vec<String>,
    cache: BTreeMap<String, String>,
    headers: BTreeMap<String, BTreeMap<String, String>>,
    redirects: BTreeMap<String, Redirect>,
}

#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields, expecting = "a redirect is a path, a URL, or { to = \"/new\", status = 302 }")]
enum Redirect {
    To(String),
    Full { to: String, status: Option<u16> },
}

impl Manifest {
    /// Returns the part of the layout that does not depend on the files.
    pub fn layout(&self) -> Result<Layout> {
        let health = self.health.clone().unwrap_or_else(|| "/".into());
        if !health.starts_with('/') || health.len() > HEALTH_BYTES_MAX || !health.bytes().all(|c| c.is_ascii_graphic())
        {
            return Err(invalid("health must be a path such as /healthz"));
        }
        if self.module.is_none() && !self.routes.is_empty() {
            return Err(invalid("routes need a module"));
        }
        let layout = Layout::default().health(health).is_spa(self.spa);
        let routes = self.routes.iter().map(|route| pattern(route)).collect::<Result<_>>()?;
        let layout = layout.routes(routes).headers(self.header_rules()?).redirects(self.redirect_rules()?);
        let layout = layout.respond_early(self.respond_early);
        let count = layout.routes.len() + layout.headers.len() + layout.redirects.len();
        if count > RULES_MAX || wire::endpoint::encode(&layout)?.len() > RULES_BYTES_MAX {
            let kib = RULES_BYTES_MAX >> 10;
            return Err(invalid(&format!(
                "there may be at most {RULES_MAX} routes, headers and redirects, of {kib} KiB in total"
            )));
        }
        if self.timeout.is_some_and(|seconds| !(1..=TIME_MAX.as_secs()).contains(&u64::from(seconds))) {
            return Err(invalid(&format!("timeout must be 1 to {} seconds", TIME_MAX.as_secs())));
        }
        Ok(layout.timeout(self.timeout.unwrap_or(0)))
    }

    fn header_rules(&self) -> Result<Vec<HeaderRule>> {
        let mut all = vec![];
        for (path, time) in &self.cache {
            all.push(HeaderRule { pattern: pattern(path)?, name: "cache-control".into(), value: cache_control(time)? });
        }
        for (path, headers) in &self.headers {
            for (name, value) in headers {
                let rule = HeaderRule::default().name(name.to_ascii_lowercase()).value(value.trim().into());
                check_header(&rule)?;
                all.push(rule.pattern(pattern(path)?));
            }
        }
        let mut seen = BTreeSet::new();
        if let Some(HeaderRule { pattern, name, .. }) =
            all.iter().find(|rule| !seen.insert((&rule.pattern, &rule.name)))
        {
            return Err(invalid(&format!("{pattern:.200} has the header {name:.100} twice")));
        }
        if all.iter().map(|rule| &rule.name).collect::<BTreeSet<_>>().len() > HEADER_NAMES_MAX {
            return Err(invalid(&format!("there may be at most {HEADER_NAMES_MAX} different headers")));
        }
        all.sort_by_key(|rule| specificity(&rule.pattern));
        Ok(all)
    }

    fn redirect_rules(&self) -> Result<Vec<RedirectRule>> {
        let mut all = self.redirects.iter().map(|(from, to)| redirect(from, to)).collect::<Result<Vec<_>>>()?;
        all.sort_by_key(|rule| specificity(&rule.pattern));
        Ok(all)
    }
}

/// Sorts exact paths first, and then longer patterns before shorter ones.
fn specificity(pattern: &str) -> (bool, Reverse<usize>) {
    (pattern.contains('*'), Reverse(pattern.len()))
}

fn pattern(typed: &str) -> Result<String> {
    let decoded = percent_decode_str(typed).decode_utf8_lossy();
    if !typed.starts_with('/') || decoded.matches('*').count() > 1 || typed.contains(['?', '#']) || typed.contains("/:")
    {
        return Err(invalid(&format!("{typed:.200} must be a path such as /about or /docs/*, with at most one *")));
    }
    Ok(decoded.into())
}

fn cache_control(time: &str) -> Result<String> {
    let time = time.trim().to_ascii_lowercase();
    match (time.as_str(), parse_duration(&time).map(|time| time.as_secs())) {
        ("immutable", _) => Ok(caching::IMMUTABLE.into()),
        ("no-cache", _) | (_, Some(0)) => Ok(caching::NONE.into()),
        ("no-store", _) => Ok("no-store".into()),
        (_, Some(seconds)) => Ok(format!("public, max-age={seconds}")),
        _ => Err(invalid(&format!("cache: {time:.100} must be a time such as 7d, or immutable, no-cache or no-store"))),
    }
}

fn check_header(HeaderRule { name, value, .. }: &HeaderRule) -> Result<()> {
    let is_reserved = |reserved: &&str| name == reserved || reserved.ends_with('-') && name.starts_with(reserved);
    let why = if name.is_empty() || !name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c)) {
        "is not a valid name"
    } else if !value.bytes().all(|c| c == b' ' || c.is_ascii_graphic()) {
        "must have one line of printable ASCII as its value"
    } else if RESERVED_HEADERS.iter().any(is_reserved) {
        "cannot be declared, because the node sets it or it affects more than this app"
    } else if name == "strict-transport-security" && value.to_ascii_lowercase().contains("includesubdomains") {
        "cannot have includeSubDomains, because other apps or the API may be served below this app's host"
    } else {
        return Ok(());
    };
    Err(invalid(&format!("the header {name:.100} {why}")))
}

fn redirect(from: &str, declared: &Redirect) -> Result<RedirectRule> {
    let (to, status) = match declared {
        Redirect::To(to) => (to.trim(), 301),
        Redirect::Full { to, status } => (to.trim(), status.unwrap_or(301)),
    };
    let (pattern, is_path) = (pattern(from)?, to.starts_with('/') && !to.starts_with("//"));
    let after_scheme = to.strip_prefix("https://").or_else(|| to.strip_prefix("http://"));
    // A `*` in the host would let a visitor choose where the redirect leads.
    let is_url = after_scheme
        .and_then(|rest| rest.split('/').next())
        .is_some_and(|host| !host.is_empty() && !host.contains('*'));
    let to_path = percent_decode_str(to.split(['?', '#']).next().unwrap_or_default()).decode_utf8_lossy();
    let why = if !is_path && !is_url {
        "must lead to a path or to an http or https URL, without * in its host"
    } else if to.matches('*').count() > pattern.matches('*').count() {
        "has a * in its target that the path does not have"
    } else if ![301, 302, 303, 307, 308].contains(&status) {
        "must have the status 301, 302, 303, 307 or 308"
    } else if is_path && rules::matched(&pattern, &to_path).is_some() {
        "leads to itself"
    } else {
        return Ok(RedirectRule { pattern, to: utf8_percent_encode(to, rules::NOT_IN_URL).to_string(), status });
    };
    Err(invalid(&format!("the redirect of {from:.200} {why}")))
}

pub fn invalid(why: &str) -> Error {
    BAD_ARCHIVE.because(format!("{MANIFEST}: {why}"))
}
