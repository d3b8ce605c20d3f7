//! The errors, requests and responses of the endpoints for custom domains.

use super::{NAME, TEXT};
use guest::http::ID;
use guest::settings::WORD;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types};

/// The domain is not a host name, or it belongs to the cluster itself.
pub const BAD_DOMAIN: Reason = Reason::bad_request("bad_domain");
/// No TXT record of the domain names your account. The detail gives the record to create.
pub const DOMAIN_NOT_VERIFIED: Reason = Reason::bad_request("domain_not_verified");
/// The domain belongs to another of your apps, or to another account that the domain's TXT records still name.
pub const DOMAIN_TAKEN: Reason = Reason::conflict("domain_taken");
/// The account has as many domains as the setting `app.domains_per_account` allows.
pub const TOO_MANY_DOMAINS: Reason = Reason::conflict("too_many_domains");

pub(crate) const DOMAINS_MAX: usize = 1000;

const DOMAIN: Bound = Bound::bytes(1, 512).missing(BAD_DOMAIN, "missing domain");
const ACCOUNTS: Bound = Bound::items(0, 4096).each(&WORD);
const COUNT: Bound = Bound::range(0, DOMAINS_MAX as i64);

api_types! {
    /// Serves an app at a domain of your own.
    ///
    /// First create a TXT record `_commons.DOMAIN` with the value `account=NAME`, where NAME is your account.
    pub struct AddDomainRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The host name, such as `www.example.com`. It may be international.
        #[schemars(transform = DOMAIN.on())]
        pub domain: String,
    }

    /// The domain belongs to the app. Every node serves it within a few seconds.
    pub struct AddDomainResponse {
        /// The domain in lower-case ASCII.
        pub domain: String,
        /// The app's URL at this domain.
        pub url: String,
    }

    /// Lists your domains with the state of their certificates.
    pub struct DomainsRequest {
        /// An app's name. Leave it empty for the domains of all your apps.
        #[schemars(transform = ID.on())]
        pub name: String,
    }

    /// A domain of an app.
    pub struct Domain {
        /// The domain in lower-case ASCII.
        pub domain: String,
        /// The app's name.
        pub app: String,
        /// The app's URL at this domain.
        pub url: String,
        /// `pending`, `valid` or `expired`, or `unmanaged` if the cluster does not get certificates.
        pub certificate: String,
        /// When the certificate expires, if there is one.
        pub expires: Option<Rfc3339>,
        /// Why the last attempt to get a certificate failed, if it did.
        pub error: String,
    }

    /// A list of domains.
    pub struct DomainsResponse {
        /// The domains in alphabetical order.
        pub domains: Vec<Domain>,
    }

    /// Stops serving an app at a domain.
    pub struct RemoveDomainRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The domain. It is not an error if the app does not have this domain.
        #[schemars(transform = DOMAIN.on())]
        pub domain: String,
    }

    /// The app is no longer served at the domain.
    pub struct RemoveDomainResponse {}

    /// A domain and the app that it leads to.
    pub struct Attachment {
        /// The domain.
        #[schemars(transform = TEXT.on())]
        pub domain: String,
        /// The app's account.
        #[schemars(transform = WORD.on())]
        pub account: String,
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The app's public id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// When the app was created. This distinguishes it from a later app of the same name.
        pub app_created: Rfc3339,
        /// When the TXT record was last checked.
        pub verified: Rfc3339,
    }

    /// Stores a domain whose TXT records name the app's account.
    pub struct AttachRequest {
        /// The domain and its app.
        pub attachment: Attachment,
        /// All accounts that the records name.
        #[schemars(transform = ACCOUNTS.on())]
        pub named: Vec<String>,
        /// The most domains that the account may have.
        #[schemars(transform = COUNT.on())]
        pub limit: u32,
    }

    /// Deletes the caller's domains that match all fields that are set.
    pub struct DetachRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The domain.
        #[schemars(transform = TEXT.on())]
        pub domain: String,
        /// If set, only the domains of apps that were created at or before this time match.
        pub app_created: Option<Rfc3339>,
    }

    /// Reads the caller's domains.
    pub struct AttachedRequest {}

    /// Reads a page of all domains, for a node's copy of them.
    pub struct ReadDomainsRequest {
        /// The revision that the node has. If it is the current one, no domains are returned.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The last domain of the previous page.
        #[schemars(transform = TEXT.on())]
        pub after: String,
    }

    /// Stored domains.
    pub struct Attachments {
        /// The domains in alphabetical order.
        pub attachments: Vec<Attachment>,
        /// A value that changes whenever a domain does.
        pub revision: String,
    }
}
