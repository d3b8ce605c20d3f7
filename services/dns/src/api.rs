//! The endpoints, errors, requests and responses of the `dns` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { dns [BuiltIn]:
    [Grantable, ContactsAnyServer] reads Handler Query(QueryRequest) -> QueryResponse;
    [Grantable] reads Handler Whois(WhoisRequest) -> WhoisResponse;
}

/// The name is missing or malformed.
pub const INVALID_NAME: Reason = Reason::bad_request("invalid_name");
/// The record type is unknown, or cannot be queried.
pub const UNKNOWN_TYPE: Reason = Reason::bad_request("unknown_type");
/// No domain was given.
pub const MISSING_DOMAIN: Reason = Reason::bad_request("missing_domain");
/// The domain is malformed, is itself a public suffix, or has a suffix whose registry publishes nothing.
pub const INVALID_DOMAIN: Reason = Reason::bad_request("invalid_domain");
/// The domain is not registered.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

/// This bound allows an empty name. The handler rejects it instead, so that the error has the id `dns.resolve` like the
/// other errors of `Query`.
const NAME: Bound = Bound::bytes(0, 1024);
const TYPE: Bound = Bound::bytes(0, 16);
const DOMAIN: Bound = Bound::bytes(1, 1024).missing(MISSING_DOMAIN, "missing domain");

api_types! {
    /// Look up the DNS records of a name.
    pub struct QueryRequest {
        /// The name, which may be international. For PTR it may be an IP address.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The record type, as a name such as MX or as a number. The default is A.
        #[schemars(transform = TYPE.on())]
        pub r#type: String,
    }

    /// The resolver's answer.
    pub struct QueryResponse {
        /// The DNS response code: 0 for success, 2 for a server failure, 3 if the name does not exist.
        pub status: i32,
        /// Whether the answer was truncated.
        #[serde(rename = "TC")]
        pub tc: bool,
        /// Whether recursion was asked for.
        #[serde(rename = "RD")]
        pub rd: bool,
        /// Whether the resolver offers recursion.
        #[serde(rename = "RA")]
        pub ra: bool,
        /// Whether the resolver validated the answer with DNSSEC.
        #[serde(rename = "AD")]
        pub ad: bool,
        /// Whether DNSSEC validation was disabled.
        #[serde(rename = "CD")]
        pub cd: bool,
        /// The question that was asked.
        pub question: Vec<Question>,
        /// The records, including the aliases that lead to them.
        pub answer: Vec<Answer>,
        /// The resolver that answered: `cloudflare`, `google`, or `configured` for any other.
        pub provider: String,
        /// When the resolver answered.
        pub updated: Rfc3339,
    }

    /// A DNS question.
    pub struct Question {
        /// The name in ASCII, with a final dot.
        pub name: String,
        /// The number of the record type.
        pub r#type: i32,
    }

    /// A DNS record.
    pub struct Answer {
        /// The name in ASCII, with a final dot.
        pub name: String,
        /// The number of the record type.
        pub r#type: i32,
        /// The number of seconds for which the record is still valid.
        #[serde(rename = "TTL")]
        pub ttl: i32,
        /// The value as in a zone file, such as `10 mail.example.com.` for MX.
        pub data: String,
    }

    /// Look up the registration of a domain.
    pub struct WhoisRequest {
        /// The domain. A subdomain is reduced to the domain that can be registered.
        #[schemars(transform = DOMAIN.on())]
        pub domain: String,
    }

    /// The registration. A field is empty if the registry does not publish it.
    pub struct WhoisResponse {
        /// The registry's id for the domain.
        pub id: String,
        /// The registered domain, in lower-case ASCII.
        pub domain: String,
        /// The WHOIS server that has more details.
        pub whois_server: String,
        /// The registrar's website.
        pub registrar_url: String,
        /// When the domain was registered, in RFC 3339.
        pub created: String,
        /// When the registration last changed, in RFC 3339.
        pub updated: String,
        /// When the registration expires, in RFC 3339.
        pub expiry: String,
        /// The registrar's name.
        pub registrar: String,
        /// The registrar's IANA id.
        pub registrar_id: String,
        /// The registrar's email address for reports of abuse.
        pub abuse_email: String,
        /// The registrar's phone number for reports of abuse.
        pub abuse_phone: String,
        /// The status codes in lower case, such as `clienttransferprohibited`.
        pub status: Vec<String>,
        /// The name servers, in lower case and without a final dot.
        pub nameservers: Vec<String>,
        /// The protocol over which the registry answered: `rdap` or `whois`.
        pub source: String,
        /// When the registry answered.
        pub retrieved: Rfc3339,
        /// True if the registry has failed and this is an expired answer.
        pub stale: bool,
    }
}
