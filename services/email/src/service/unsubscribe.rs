//! The headers with which mail programs offer to unsubscribe (RFC 2369 and RFC 8058).

use super::class::Class;
use crate::api::*;
use sdk::fetch::Url;
use sdk::prelude::*;
use sdk::settings::Setting;

pub static SHARED_URL: Setting = Setting::text(
    "email.list_unsubscribe",
    "An `https:` or `mailto:` URL for the `List-Unsubscribe` header of all transactional mail. Prefer the \
     `unsubscribe_url` of `email.Send`, which identifies the recipient.",
)
.validated(|url| {
    let is_url = fits_header(url) && (url.starts_with("https://") || url.starts_with("mailto:"));
    is_url.then_some(()).ok_or_else(|| "expected one https: or mailto: URL without angle brackets".into())
});

/// The names and values of headers, which need no encoding.
pub type Headers = Vec<(&'static str, String)>;

fn fits_header(url: &str) -> bool {
    url.len() <= URL_BYTES_MAX && url.bytes().all(|c| c.is_ascii_graphic() && !b"<>".contains(&c))
}

pub fn check(mail: &SendRequest) -> Result<()> {
    let url = &mail.unsubscribe_url;
    if url.is_empty() {
        return Ok(());
    }
    if !fits_header(url) || Url::parse(url).is_err() {
        return Err(
            BAD_HEADER.because("unsubscribe_url: must be an https or http URL in ASCII, without spaces, < or >")
        );
    }
    if !mail.cc.is_empty() || !mail.bcc.is_empty() {
        return Err(BAD_HEADER.because("unsubscribe_url: belongs to one recipient, so the mail cannot have cc or bcc"));
    }
    Ok(())
}

pub fn headers(cx: &Cx, mail: &SendRequest, class: Class) -> Result<Headers> {
    let link = |url: &str| ("List-Unsubscribe", format!("<{url}>"));
    Ok(match class {
        Class::SignIn => vec![],
        Class::Transactional => cx.settings().get(&SHARED_URL)?.as_deref().map(link).into_iter().collect(),
        // RFC 8058 allows the POST only over HTTPS.
        Class::Subscribed if !mail.unsubscribe_url.to_ascii_lowercase().starts_with("https:") => {
            vec![link(&mail.unsubscribe_url)]
        }
        Class::Subscribed => {
            vec![link(&mail.unsubscribe_url), ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click".into())]
        }
    })
}
