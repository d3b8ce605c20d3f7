//! The API types for signing in through an OpenID Connect or OAuth 2.0 provider.

use super::{CODE, PROOF, SHORT, URL, given};
use std::collections::BTreeMap;
use wire::limits::Bound;

const NAME: Bound = given(64, "missing name");
const PROVIDER: Bound = given(64, "missing provider");
const ISSUER: Bound = Bound::bytes(0, 512);
pub(super) const SCOPES: Bound = Bound::items(0, 16).each(&SHORT);
pub(super) const CLAIMS: Bound = Bound::entries(0, 5).names(&Bound::chars(0, 64)).each(&SHORT);
const CLIENT_ID: Bound = given(512, "missing client_id");
const CLIENT_SECRET: Bound = Bound::bytes(0, 2048);
const REDIRECT_URLS: Bound = Bound::items(0, 16).each(&URL);
const REDIRECT_URL: Bound = given(1024, "missing redirect_url");
const CHALLENGE: Bound = given(128, "missing code_challenge");
pub(super) const STATE: Bound = given(256, "missing state");
pub(super) const AUTHORIZATION_CODE: Bound = given(4096, "missing code");
pub(super) const VERIFIER: Bound = given(128, "missing code_verifier");

wire::api_types! {
    /// Add or replace a sign-in provider, which uses OpenID Connect, a preset or plain OAuth 2.0.
    ///
    /// Without `preset` or `authorization_url`, this reads and stores the issuer's discovery document.
    pub struct SetOidcProviderRequest {
        /// The name that pages pass to StartOidc, such as `google`. It consists of a-z, 0-9, `_` and `-`.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The provider's issuer URL, such as `https://accounts.google.com`. A preset has a default. For OAuth 2.0 it
        /// is any URL that stands for the provider. Users are recognised by it, so never change it.
        #[schemars(transform = ISSUER.on())]
        pub issuer: String,
        /// The id that the provider gave your application.
        #[schemars(transform = CLIENT_ID.on())]
        pub client_id: String,
        /// The application's secret, which is stored encrypted and never returned. It is empty for a public client.
        /// For Apple it is the text of the `.p8` key.
        #[schemars(transform = CLIENT_SECRET.on())]
        pub client_secret: String,
        /// The pages to which the provider may send users back. Give at least one, and register them with the provider.
        #[schemars(transform = REDIRECT_URLS.on())]
        pub redirect_urls: Vec<String>,
        /// Whether to ask for the scope `profile`. A new user's profile gets the `name` and `picture` that the provider
        /// sends.
        pub profile: bool,
        /// A provider whose endpoints are built in: `github`, `microsoft` or `apple`.
        #[schemars(transform = CODE.on())]
        pub preset: String,
        /// For OAuth 2.0, the URL at which users sign in.
        #[schemars(transform = URL.on())]
        pub authorization_url: String,
        /// For OAuth 2.0, the URL at which a code is exchanged for an access token.
        #[schemars(transform = URL.on())]
        pub token_url: String,
        /// For OAuth 2.0, the URL that describes the user of an access token, in JSON.
        #[schemars(transform = URL.on())]
        pub userinfo_url: String,
        /// For OAuth 2.0, the scopes to ask for.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// For OAuth 2.0, the paths of `sub`, `email`, `email_verified`, `name` and `picture` in the reply from
        /// `userinfo_url`, if it names them differently, such as `{"sub":"data.id"}`. `sub` must be an id that never
        /// changes.
        #[schemars(transform = CLAIMS.on())]
        pub claims: BTreeMap<String, String>,
        /// For Apple, the id of your developer team.
        #[schemars(transform = CODE.on())]
        pub team_id: String,
        /// For Apple, the id of the key.
        #[schemars(transform = CODE.on())]
        pub key_id: String,
    }

    /// List the OpenID Connect providers. An end user sees only their names.
    pub struct ListOidcProvidersRequest {}

    /// An OpenID Connect provider, without its secret.
    pub struct OidcProvider {
        /// The name that pages pass to StartOidc.
        pub name: String,
        /// The provider's issuer URL. It is empty if a preset's default is used.
        pub issuer: String,
        /// The id that the provider gave your application.
        pub client_id: String,
        /// The pages to which the provider may send users back.
        pub redirect_urls: Vec<String>,
        /// Whether the scope `profile` is asked for.
        pub profile: bool,
        /// The preset, or empty.
        pub preset: String,
        /// For OAuth 2.0, the URL at which users sign in.
        pub authorization_url: String,
        /// For OAuth 2.0, the URL at which a code is exchanged for an access token.
        pub token_url: String,
        /// For OAuth 2.0, the URL that describes the user of an access token.
        pub userinfo_url: String,
        /// For OAuth 2.0, the scopes that are asked for.
        pub scopes: Vec<String>,
        /// For OAuth 2.0, the paths of the claims that the provider names differently.
        pub claims: BTreeMap<String, String>,
        /// For Apple, the id of your developer team.
        pub team_id: String,
        /// For Apple, the id of the key.
        pub key_id: String,
        /// Whether a `client_secret` is stored.
        pub has_secret: bool,
        /// For Apple, the return URL to register with Apple instead of the `redirect_urls`.
        pub callback_url: String,
    }

    /// The account's providers.
    pub struct ListOidcProvidersResponse {
        /// The providers, in the order of their names.
        pub providers: Vec<OidcProvider>,
    }

    /// Remove an OpenID Connect provider. Its users and their sessions remain.
    pub struct DeleteOidcProviderRequest {
        /// The provider's name. It is not an error if it does not exist.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Begin to sign in through an OpenID Connect provider. The user has 10 minutes to finish.
    pub struct StartOidcRequest {
        /// The provider's name.
        #[schemars(transform = PROVIDER.on())]
        pub provider: String,
        /// The page to which the provider sends the user back. It must equal one of the provider's `redirect_urls`.
        #[schemars(transform = REDIRECT_URL.on())]
        pub redirect_url: String,
        /// The SHA-256 of a new random `code_verifier` that the page keeps, in URL-safe Base64 without padding.
        #[schemars(transform = CHALLENGE.on())]
        pub code_challenge: String,
    }

    /// Where the user signs in.
    pub struct StartOidcResponse {
        /// Send the browser here. It returns to `redirect_url` with the query parameters `code` and `state`.
        pub url: String,
    }

    /// Finish signing in through an OpenID Connect provider. The first sign-in creates or links the user.
    pub struct FinishOidcRequest {
        /// The query parameter `state` with which the browser returned.
        #[schemars(transform = STATE.on())]
        pub state: String,
        /// The query parameter `code` with which the browser returned.
        #[schemars(transform = AUTHORIZATION_CODE.on())]
        pub code: String,
        /// The secret from which `code_challenge` was made: 43 to 128 letters, digits, `-`, `.`, `_` and `~`.
        #[schemars(transform = VERIFIER.on())]
        pub code_verifier: String,
        /// A code from the user's authenticator app, or a recovery code. Add it after the error `second_factor`.
        #[schemars(transform = CODE.on())]
        pub totp_code: String,
        /// The user's device, which ListSessions shows.
        #[schemars(transform = SHORT.on())]
        pub device: String,
        /// The current session. It is usually needed to link a provider to an existing user. A guest who passes it
        /// keeps their user id.
        #[schemars(transform = SHORT.on())]
        pub session_id: String,
        /// Any text for the code that the option `before_sign_up` names, such as an invitation or a solved CAPTCHA.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }
}
