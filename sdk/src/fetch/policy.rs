//! The rules that differ between the requests of services and those of deployed code. The addresses that a request may
//! reach are not among them.

use super::{REDIRECTS_MAX, URL_MAX};
use std::time::Duration;

/// A header whose name contains one of these is taken for a credential.
const CREDENTIAL_NAMES: &str = "access assertion auth bearer cert cookie cred csrf hmac jwt key license otp pass pwd secret session sig ticket \
     token xsrf";
/// A header whose value begins with one of these is taken for a credential. The last one begins a JSON Web Token.
const CREDENTIAL_VALUES: [&str; 4] = ["basic ", "bearer ", "token ", "eyj"];

/// The rules for a request's URL, headers, time and redirects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Policy {
    /// The narrow rules that [`Fetch`](super::Fetch) describes.
    #[default]
    Service,
    /// The rules of the Fetch standard, for deployed code. A URL has up to 16 KiB, a header's value may have any text
    /// without control characters, and a redirect to another server drops only headers that look like credentials. The
    /// timeout is up to an hour, and does not include the wait for a connection.
    Script,
}

impl Policy {
    /// Returns the most redirects that are followed.
    pub fn redirects_max(self) -> usize {
        match self {
            Policy::Service => REDIRECTS_MAX,
            Policy::Script => 20,
        }
    }

    pub(super) fn url_max(self) -> usize {
        match self {
            Policy::Service => URL_MAX,
            Policy::Script => 16 << 10,
        }
    }

    /// A service may send 8 MiB as base64, such as the attachments of a mail.
    pub(super) fn body_max(self) -> usize {
        match self {
            Policy::Service => 16 << 20,
            Policy::Script => 8 << 20,
        }
    }

    pub(super) fn timeout_max(self) -> Duration {
        Duration::from_secs(match self {
            Policy::Service => 120,
            Policy::Script => 3600,
        })
    }

    /// Returns whether a header, whose name is in lower case, follows a redirect to another server.
    pub(super) fn forwards(self, name: &str, value: &str) -> bool {
        let is_harmless =
            name == "user-agent" || ["accept", "content-", "x-commons-"].iter().any(|start| name.starts_with(start));
        is_harmless || self == Policy::Script && !looks_like_credential(name, value)
    }
}

fn looks_like_credential(name: &str, value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    CREDENTIAL_NAMES.split(' ').any(|part| name.contains(part))
        || CREDENTIAL_VALUES.iter().any(|start| value.starts_with(start))
}
