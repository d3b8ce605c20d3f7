//! What the `app` service shares with the server and the command line: the apps' host names, and the limits of archives.

use crate::directory::check_name;
use sdk::fetch::{Host, Url};
use sdk::settings::{Setting, Settings};
use sdk::{Reason, Result, Time};

/// The most bytes of an archive, and of the files in it.
pub const BYTES_MAX: u64 = 64 << 20;
/// The names under which an app's module is found without a manifest, in order of precedence.
pub const MODULES: [&str; 6] = ["app.wasm", "app.js", "app.mjs", "app.ts", "index.js", "index.ts"];
/// The most files in an archive.
pub const FILES_MAX: usize = 10_000;
/// The longest path in an archive.
pub const PATH_BYTES_MAX: usize = 512;

/// The archive is damaged or too large, or contains a link or a path that points outside the archive.
pub const BAD_ARCHIVE: Reason = Reason::bad_request("bad_archive");
/// The repository, branch or folder is not well formed, or its host is not allowed.
pub const BAD_REPO: Reason = Reason::bad_request("bad_repo");
/// The git host did not send the archive.
pub const DOWNLOAD_FAILED: Reason = Reason { code: 502, word: "download_failed" };

/// The parent domain under which each app gets a subdomain.
pub static DOMAIN: Setting = Setting::text(
    "app.domain",
    "The domain below which each app has its own host, such as `apps.example.net`. Use it for nothing else. The \
     default is `localhost` if that is the host of the public URL.",
)
.validated(|domain| {
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-');
    let is_name = domain.split('.').all(is_label) && !domain.ends_with(|c: char| c.is_ascii_digit());
    is_name
        .then_some(())
        .ok_or_else(|| "expected a domain without a scheme, port or `*`, such as apps.example.net".into())
});

/// The cluster's own host names. Setting it turns ACME on.
pub static TLS_DOMAINS: Setting = Setting::text(
    "tls.domains",
    "The host names of the API and the console, separated by commas. Once it is set, the cluster gets certificates by \
     ACME for them and for the domains of apps, and agrees to the terms of the authority in `tls.acme_url`.",
)
.validated(|list| match names(list).find(|name| !is_domain(name)) {
    Some(name) if name.contains('*') => {
        Err("ACME cannot get a wildcard certificate here; pass it as --tls-cert".into())
    }
    Some(name) => {
        Err(format!("{name:.100} is not a host name in ASCII such as api.example.com, without scheme or port"))
    }
    None if names(list).next().is_none() => Err("expected host names such as api.example.com".into()),
    None => Ok(()),
});

/// What a node knows about host names and their certificates. It is registered in the node's `Resources`.
pub struct NodeHosts {
    /// The host names of the public routes, such as `files.example.com`.
    pub routes: Vec<String>,
    /// Returns the state of a domain's certificate, or `None` if none has been ordered.
    pub certificate: Box<FindCertificate>,
}

type FindCertificate = dyn Fn(&str) -> Option<CertificateState> + Send + Sync;

/// The state of a certificate that the cluster gets by ACME.
#[derive(Clone, Debug, Default)]
pub struct CertificateState {
    /// When the certificate expires, if there is one.
    pub expires: Option<Time>,
    /// Why the last order failed, if it did.
    pub error: String,
}

/// Returns the names in [`TLS_DOMAINS`].
pub fn tls_domains(settings: &Settings) -> Result<Vec<String>> {
    Ok(names(&settings.get(&TLS_DOMAINS)?.unwrap_or_default()).collect())
}

fn names(list: &str) -> impl Iterator<Item = String> {
    let names = list.split(|c: char| c == ',' || c.is_whitespace()).filter(|name| !name.is_empty());
    names.map(|name| name.trim_end_matches('.').to_ascii_lowercase())
}

/// Returns whether this is a host name of at least two labels in lower-case ASCII, and not an IP address.
pub fn is_domain(name: &str) -> bool {
    let is_label = |label: &str| {
        let is_plain = label.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-');
        is_plain && (1..=63).contains(&label.len()) && label.trim_matches('-') == label
    };
    let has_top = name.rsplit_once('.').is_some_and(|(_, top)| top.starts_with(|c: char| c.is_ascii_lowercase()));
    name.len() <= 253 && has_top && name.split('.').all(is_label)
}

/// Returns the reason why no app may use this host name, or `None` if it is not reserved. `routes` is
/// [`NodeHosts::routes`].
pub fn reserved(settings: &Settings, public_url: &str, routes: &[String], host: &str) -> Result<Option<&'static str>> {
    let public_host = Url::parse(public_url).map(|url| url.host.to_string()).unwrap_or_default();
    let is_within = |parent: &str| host.strip_suffix(parent).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    Ok(if host == public_host.trim_end_matches('.') || tls_domains(settings)?.iter().any(|own| own == host) {
        Some("is a host of the cluster's API and console")
    } else if routes.iter().any(|route| route == host) {
        Some("serves the cluster's public links")
    } else if domain(settings, &public_host)?.is_some_and(|parent| is_within(&parent)) {
        Some("is under app.domain, whose subdomains are reserved for app ids")
    } else {
        None
    })
}

/// Returns the URL of an app's own host, if apps have hosts. Its scheme and port are those of the public URL.
pub fn url(settings: &Settings, public_url: &str, id: &str) -> Result<Option<String>> {
    let Ok(public) = Url::parse(public_url) else { return Ok(None) };
    let domain = domain(settings, &public.host.to_string())?;
    Ok(domain.map(|domain| Url { host: Host::Name(format!("{id}.{domain}")), path: "/".into(), ..public }.to_string()))
}

/// Returns the id of the app that is served at `host`, which must be in lower case. No app is served at `public_host`.
pub fn id_of<'a>(settings: &Settings, public_host: &str, host: &'a str) -> Option<&'a str> {
    let (id, parent) = host.trim_end_matches('.').split_once('.')?;
    let is_app = host.trim_end_matches('.') != public_host && domain(settings, public_host).ok()?? == parent;
    (is_app && check_name(id).is_ok()).then_some(id)
}

fn domain(settings: &Settings, public_host: &str) -> Result<Option<String>> {
    let configured = settings.get(&DOMAIN)?.map(|domain| domain.to_ascii_lowercase());
    Ok(configured.or_else(|| (public_host == "localhost").then(|| public_host.into())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_domains_takes_only_plain_host_names() {
        assert!(TLS_DOMAINS.parse("API.example.com., xn--bcher-kva.example\r\nb.example").is_ok());
        for bad in [",", "*.example.com", "https://example.com", "example.com:443", "10.0.0.1", "localhost", "a..b"] {
            assert!(TLS_DOMAINS.parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn apps_get_subdomains_but_never_the_host_of_the_public_url() {
        let settings = Settings::default();
        assert_eq!(url(&settings, "http://localhost:8080", "blog").unwrap().unwrap(), "http://blog.localhost:8080/");
        assert_eq!(url(&settings, "https://api.example.net", "blog").unwrap(), None);
        assert_eq!(id_of(&settings, "localhost", "blog.localhost"), Some("blog"));
        assert_eq!(id_of(&settings, "api.example.net", "blog.localhost"), None);
        settings.replace([(DOMAIN.key.into(), "Example.net".into())].into());
        assert_eq!(url(&settings, "https://api.example.net", "blog").unwrap().unwrap(), "https://blog.example.net/");
        for host in ["api.example.net", "api.example.net.", "example.net", "a.blog.example.net", "blog.example.net.org"]
        {
            assert_eq!(id_of(&settings, "api.example.net", host), None, "{host}");
        }
    }
}
