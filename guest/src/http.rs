//! HTTP messages as guests see them, and the requests through which the server reaches a guest's public URL.
//!
//! For `/PREFIX/ID/…` the server calls two internal endpoints of the service. `Resolve`, a shared query with the fields
//! of [`Resolve`], returns the [`Owned`] name. `Serve`, a handler with the fields of [`Serve`], then runs as that account
//! and returns the [`HttpResponse`]. A service that has a public `Resolve` calls the internal one `Locate`. The stream
//! of [`crate::visit`] does the same as `Serve`, with bodies of any size.

use crate::gateway::Context;
use sdk::EndUser;
use serde_json::json;
use wire::limits::Bound;
use wire::{Bytes, api_types};

/// The longest body of a request to a guest, unless it is streamed.
pub const BODY_BYTES_MAX: usize = 1 << 20;
/// The most headers of a request or response.
pub const HEADERS_MAX: usize = 100;
/// The header that carries the nesting depth of a request to a public URL, which is the number of guests in the chain
/// of calls that led to it.
pub const DEPTH_HEADER: &str = "commons-depth";
/// The header that tells a guest the address of its visitor.
pub const ADDRESS_HEADER: &str = "commons-client-ip";

/// The length limit of a guest's name or id.
pub const ID: Bound = Bound::bytes(0, 72);
const METHOD: Bound = Bound::bytes(0, 32);
const TEXT: Bound = Bound::bytes(0, 16 << 10);
const HEADERS: Bound = Bound::items(0, HEADERS_MAX);
const BODY: Bound = Bound::bytes(0, BODY_BYTES_MAX);

api_types! {
    /// An HTTP header.
    pub struct Header {
        /// The name, in lower case.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The value.
        #[schemars(transform = TEXT.on())]
        pub value: String,
    }

    /// An HTTP request.
    pub struct HttpRequest {
        /// The method, in upper case.
        #[schemars(transform = METHOD.on())]
        pub method: String,
        /// The absolute URL. A guest that is served below a prefix gets the path without that prefix.
        #[schemars(transform = TEXT.on())]
        pub url: String,
        /// The headers.
        #[schemars(transform = HEADERS.on())]
        pub headers: Vec<Header>,
        /// The body.
        #[schemars(transform = BODY.on())]
        pub body: Bytes,
    }

    /// An HTTP response.
    pub struct HttpResponse {
        /// The status code.
        pub status: u16,
        /// The headers.
        pub headers: Vec<Header>,
        /// The body.
        pub body: Bytes,
        /// Stored content that the server sends as the body, piece by piece.
        pub stored: Option<Span>,
    }

    /// A part of an app's stored content. The service's internal query `ReadContent` takes it and returns its first piece.
    pub struct Span {
        /// The app's name.
        pub name: String,
        /// The digest of the content.
        pub digest: String,
        /// The offset of the part.
        pub at: u64,
        /// The length of the part.
        pub bytes: u64,
    }

    /// Finds the owner of a public id.
    pub struct Resolve {
        /// The id.
        pub id: String,
    }

    /// The guest that has a public id.
    pub struct Owned {
        /// The account that deployed it.
        pub account: String,
        /// Its name in that account.
        pub name: String,
    }

    /// Answers a request to a public URL.
    pub struct Serve {
        /// The id in the URL.
        pub id: String,
        /// The name that the id resolved to.
        pub name: String,
        /// The request.
        pub request: HttpRequest,
        /// What the server knows about the request.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }
}

impl Header {
    pub fn new(name: impl Into<String>, value: impl Into<String>) -> Header {
        Header { name: name.into(), value: value.into() }
    }
}

impl Owned {
    pub fn new(account: String, name: String) -> Owned {
        Owned { account, name }
    }
}

impl HttpRequest {
    /// Returns a `POST` of JSON.
    pub fn post_json(url: String, json: String) -> HttpRequest {
        let headers = vec![Header::new("content-type", "application/json")];
        HttpRequest { method: "POST".into(), url, headers, body: Bytes(json.into_bytes()) }
    }
}

impl HttpResponse {
    /// Returns a response with a JSON body.
    pub fn json(status: u16, json: impl Into<Vec<u8>>) -> HttpResponse {
        HttpResponse {
            status,
            headers: vec![Header::new("content-type", "application/json")],
            body: Bytes(json.into()),
            stored: None,
        }
    }
}

pub(crate) const USER_HEADER: &str = "commons-user";

/// Returns the header that tells a guest its verified user. It is JSON in printable ASCII, which every runtime passes
/// on unchanged.
pub fn user_header(user: &EndUser) -> Header {
    let mut json = json!({ "id": user.id, "email": user.email, "verified": user.verified });
    if !user.proved_email.is_empty() {
        json["proved_email"] = user.proved_email.as_str().into();
    }
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    Header::new(USER_HEADER, json.to_string().encode_utf16().map(escape).collect::<String>())
}
