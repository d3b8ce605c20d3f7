//! What the `app` service shares with the server and the command line: the apps' host names, and the limits of archives.

use crate::directory::check_name;
use sdk::fetch::{Host, Url};
use sdk::settings::{Setting, Settings};
use sdk::{Reason, Result};

/// The most bytes of an archive, and of the files in it.
pub const BYTES_MAX: u64 = 64 << 20;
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

/// Returns the URL of an app's own host, if apps have hosts. Its scheme and port are those of the public URL.
pub fn url(settings: &Settings, public_url: &str, id: &str) -> Result<Option<String>> {
    let Ok(public) = Url::parse(public_url) else { return Ok(None) };
    let domain = domain(settings, &public.host.to_string())?;
    Ok(domain.map(|domain| Url { host: Host::Name(format!("{id}.{domain}")), path: "/".into(), ..public }.to_string()))
}

/// Returns the id of the app that has this host name, which is in lower case. The public URL's host is never an app's.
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
