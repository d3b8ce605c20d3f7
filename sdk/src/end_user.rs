//! End users, who call a service straight from a web page or an app.
//!
//! An end user has a publishable token or an access token. Such a call never reaches an endpoint's ordinary function.
//! It runs the function that the service registered with [`Service::user_handler`] or [`Service::user_stream`], which
//! is told who the user is and decides what they may do. An endpoint without such a function is closed to end users.

use crate::runtime::Run;
use crate::{Cx, Endpoint, Reason, Request, Result, Service, Sink};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode, kind};

/// The endpoint is not open to end users.
pub const CLOSED: Reason = Reason::forbidden("closed_to_end_users");
/// The endpoint needs a user's access token, and the caller has only a publishable token.
pub const SIGN_IN_REQUIRED: Reason = Reason::unauthorized("sign_in_required");
/// The endpoint is open to end users, but no rule lets this user do what the request asks for.
pub const NOT_ALLOWED: Reason = Reason::forbidden("not_allowed");
/// The access token has expired. `user.Refresh` gives a new one while the session lasts.
pub const ACCESS_EXPIRED: Reason = Reason::unauthorized("access_token_expired");
/// The account requires a second factor, and the user has not set one up.
pub const SECOND_FACTOR_REQUIRED: Reason = Reason::forbidden("second_factor_required");

/// The most bytes that an [`EndUser`] adds to a request.
const USER_BYTES_MAX: usize = 4096;

wire::api_types! {
    /// The person who makes a call. The node has verified every field.
    pub struct EndUser {
        /// The user's id, or empty if the caller is not signed in.
        pub id: String,
        /// The user's email address.
        pub email: String,
        /// Whether the email address is verified.
        pub verified: bool,
        /// The handle of the user's session, as `user.ListSessions` shows it.
        pub session: String,
        /// The id of the publishable token that the caller has, or under which the user signed in.
        pub token: String,
        /// The email address in lower case if the user has proved that it is theirs, and empty otherwise. Grant access
        /// by this field. `verified` is weaker, because whoever opens the link in a verification email sets it.
        pub proved_email: String,
        /// The IP address that the call comes from. A retry may have another, so use it only for rate limits.
        #[doc(hidden)]
        pub ip: String,
        /// Whether the session may only be used to set up a required second factor. Only `user` gets such calls.
        pub needs_second_factor: bool,
        /// Whether the call has an ordinary token, which only an endpoint that is open to any token can get.
        pub is_server: bool,
    }

    /// Asks the `user` service whose access token this is. It fails with 401 if the token is not valid now.
    pub struct AuthenticateRequest {
        /// The part of the access token that the service gave to [`access_token`].
        pub credential: String,
        /// Takes the place of `credential` for a user whom the node has already authenticated. It asks only whether their
        /// session is still open.
        pub known: Option<EndUser>,
    }

    /// Asks the `db` service whether a user's address affects which records of a table they may read.
    #[doc(hidden)]
    pub struct UsesAddressRequest {
        /// The table's name.
        #[schemars(transform = wire::limits::Bound::bytes(0, 1024).on())]
        pub table: String,
        /// Whether the user's query may follow references, so that the rules of other tables apply too.
        pub has_paths: bool,
    }

    /// Whether a read rule depends on the user's address.
    #[doc(hidden)]
    pub struct UsesAddressResponse {
        /// Whether the rule or one of its lookups uses `$user.email`.
        pub uses_address: bool,
    }
}

impl Request for UsesAddressRequest {
    type Response = UsesAddressResponse;
    type Kind = kind::Handler;
    const SERVICE: &'static str = "db";
    const ENDPOINT: &'static str = "UsesAddress";
    const INTERNAL: bool = true;
    const READS: bool = true;
}

impl Request for AuthenticateRequest {
    type Response = EndUser;
    type Kind = kind::Handler;
    const SERVICE: &'static str = "user";
    const ENDPOINT: &'static str = "Authenticate";
    const INTERNAL: bool = true;
    const SENSITIVE: bool = true;
    const READS: bool = true;
}

impl EndUser {
    /// Returns whether the caller has an access token.
    pub fn is_signed_in(&self) -> bool {
        !self.id.is_empty()
    }

    /// Fails if the user must set up a second factor first.
    #[doc(hidden)]
    pub fn check_second_factor(&self) -> Result<()> {
        if self.needs_second_factor {
            return Err(SECOND_FACTOR_REQUIRED.refuse("set up an authenticator app first, with user.EnrollTotp"));
        }
        Ok(())
    }
}

/// Returns the text of an access token. `credential` may contain only letters, digits, `.`, `-` and `_`, because
/// browsers send the token as a WebSocket subprotocol.
pub fn access_token(account: &str, credential: &str) -> String {
    format!("cmn_{account}_user_{credential}")
}

/// Splits an access token into its account and its credential.
pub fn parse_access_token(token: &str) -> Option<(&str, &str)> {
    let (account, rest) = token.strip_prefix("cmn_")?.split_once('_')?;
    Some((account, rest.strip_prefix("user_")?))
}

/// Which callers are served by the function that a service has registered for end users.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Audience {
    /// Callers with an access token.
    SignedIn,
    /// Callers with an access token or only a publishable token.
    Anybody,
    /// Every caller. A caller with an ordinary API token counts as not signed in, and [`EndUser::token`] is that
    /// token's id.
    AnyToken,
}

/// An endpoint that is open to end users.
#[derive(Clone)]
#[non_exhaustive]
pub struct UserEntry {
    /// The public endpoint, whose request the function takes.
    pub public: Endpoint,
    /// The internal endpoint that runs the function. Its replies are those of `public`.
    pub internal: Endpoint,
    pub audience: Audience,
    /// Turns a request of `public` into one of `internal`.
    pub wrap: fn(EndUser, &[u8]) -> Result<Vec<u8>>,
}

/// The request of an internal endpoint that runs an end-user function.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct UserCall<R> {
    user: EndUser,
    request: R,
}

impl<R: Request> Request for UserCall<R> {
    type Response = R::Response;
    type Kind = kind::Handler;
    const SERVICE: &'static str = R::SERVICE;
    const ENDPOINT: &'static str = R::ENDPOINT;
    const INTERNAL: bool = true;
    const SENSITIVE: bool = R::SENSITIVE;
    const FREES: bool = R::FREES;
    const READS: bool = R::READS;
    const BODY_BYTES_MAX: usize = R::BODY_BYTES_MAX + USER_BYTES_MAX;
    // The permissions on the public endpoint's line must not apply to one whose request says who the user is.
    const TABLE_PROPERTIES: &'static [Property] = R::TABLE_PROPERTIES;
    const SINCE: crate::Format = R::SINCE;
}

impl UserEntry {
    /// Fails if the endpoint needs a user who is signed in and `user` is not.
    pub fn admit(&self, user: &EndUser) -> Result<()> {
        if self.audience == Audience::SignedIn && !user.is_signed_in() {
            return Err(SIGN_IN_REQUIRED.refuse("this endpoint needs a user's access token: call user.SignIn first"));
        }
        if self.public.has(Property::SignsIn) { Ok(()) } else { user.check_second_factor() }
    }

    fn of<R: Request>(audience: Audience) -> UserEntry {
        let (public, mut internal) = (Endpoint::of::<R>(), Endpoint::of::<UserCall<R>>());
        internal.name = format!("{}~User", R::ENDPOINT).leak();
        if public.kind == crate::Kind::Stream {
            internal.kind = crate::Kind::Stream;
        }
        UserEntry { public, internal, audience, wrap }
    }
}

/// Encodes a [`UserCall`], whose bytes are those of its two fields, without decoding the request.
fn wrap(user: EndUser, body: &[u8]) -> Result<Vec<u8>> {
    let other_version = || wire::error::reasons::BAD_BODY.refuse("the request is not in the binary encoding");
    let mut call = encode(&user)?;
    call.extend_from_slice(body.strip_prefix(&[wire::codec::VERSION]).ok_or_else(other_version)?);
    Ok(call)
}

impl Service {
    /// Opens an endpoint of any kind except a stream to end users, whose calls run `f` in place of the endpoint's own
    /// function. `f` acts with all rights of the account, so it must check that the user may do what they ask for.
    ///
    /// Register the endpoint first.
    pub fn user_handler<R, F, Fut>(self, audience: Audience, f: F) -> Service
    where
        R: Request,
        F: Fn(Cx, EndUser, R) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<R::Response>> + Send + 'static,
    {
        let entry = UserEntry::of::<R>(audience);
        assert!(entry.public.kind != crate::Kind::Stream, "{} is a stream: use user_stream", R::ENDPOINT);
        let run = Run::Handler(Arc::new(move |cx, body| {
            Box::pin(async move {
                let UserCall { user, request } = decode(&body)?;
                encode(&f(cx, user, request).await?)
            })
        }));
        self.add_user_entry(entry, run)
    }

    /// Opens a stream to end users. See [`Service::user_handler`].
    pub fn user_stream<R, F, Fut>(self, audience: Audience, f: F) -> Service
    where
        R: Request<Kind = kind::Stream>,
        F: Fn(Cx, EndUser, R, Sink<R::Response>) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<()>> + Send + 'static,
    {
        let run = Run::Stream(Arc::new(move |cx, body, out| {
            Box::pin(async move {
                let UserCall { user, request } = decode(&body)?;
                f(cx, user, request, Sink::new(out)).await
            })
        }));
        self.add_user_entry(UserEntry::of::<R>(audience), run)
    }

    fn add_user_entry(mut self, entry: UserEntry, run: Run) -> Service {
        let name = entry.public.name;
        assert!(self.run(name).is_some_and(|(known, _)| !known.internal), "register the public endpoint {name} first");
        let is_new = self.user_entries.iter().all(|known| known.public.name != name);
        assert!(is_new, "{name} is opened to end users twice");
        self.user_entries.push(entry.clone());
        self.add(entry.internal, run)
    }

    /// Returns the end-user registration of the endpoint with this name, or `None` if the endpoint is closed to
    /// end users.
    pub fn user_entry(&self, name: &str) -> Option<&UserEntry> {
        self.user_entries.iter().find(|entry| entry.public.name == name)
    }
}

/// Returns the error for an end user's call of an endpoint that is closed to them.
pub fn closed(endpoint: &Endpoint) -> crate::Error {
    let name = format!("{}.{}", endpoint.service, endpoint.name);
    CLOSED.refuse(format!("{name} is closed to end users: call it from your server or a function"))
}
