//! The internal requests of a sign-in through an OpenID Connect provider. The rules of [`super::internal`] apply.

use super::oidc::{CLAIMS, SCOPES, STATE, VERIFIER};
use super::{PROFILE, URL};
use std::collections::BTreeMap;
use wire::limits::Bound;

const TEXT: Bound = Bound::bytes(0, 512);
const LONG: Bound = Bound::bytes(0, 2048);
const URLS: Bound = Bound::items(0, 16).each(&URL);

wire::api_types! {
    /// A provider's endpoints from its discovery document, and the application's credentials for that provider.
    pub struct OidcClient {
        /// The provider's issuer URL.
        #[schemars(transform = TEXT.on())]
        pub issuer: String,
        /// The id that the provider gave the application.
        #[schemars(transform = TEXT.on())]
        pub client_id: String,
        /// The application's secret, or empty.
        #[schemars(transform = LONG.on())]
        pub client_secret: String,
        /// The pages to which the provider may send users back.
        #[schemars(transform = URLS.on())]
        pub redirect_urls: Vec<String>,
        /// Where users sign in.
        #[schemars(transform = LONG.on())]
        pub authorization_endpoint: String,
        /// Where a code is exchanged for tokens.
        #[schemars(transform = LONG.on())]
        pub token_endpoint: String,
        /// Where the signing keys are published. It is empty for a provider that has only OAuth 2.0.
        #[schemars(transform = LONG.on())]
        pub jwks_uri: String,
        /// Where an access token is exchanged for the user's claims, or empty.
        #[schemars(transform = LONG.on())]
        pub userinfo_endpoint: String,
        /// Whether the secret goes into the request's body, because the provider does not take Basic authentication.
        pub posts_secret: bool,
        /// Whether the scope `profile` is asked for.
        pub profile: bool,
        /// The name of the provider's built-in preset, such as `github`, or empty.
        #[schemars(transform = TEXT.on())]
        pub preset: String,
        /// Whether the issuer comes from the preset.
        pub has_default_issuer: bool,
        /// For OAuth 2.0, the scopes to ask for.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// For OAuth 2.0, the paths of the claims that the provider names differently.
        #[schemars(transform = CLAIMS.on())]
        pub claims: BTreeMap<String, String>,
        /// For Apple, the id of the developer team.
        #[schemars(transform = TEXT.on())]
        pub team_id: String,
        /// For Apple, the id of the key.
        #[schemars(transform = TEXT.on())]
        pub key_id: String,
    }

    /// Store a provider.
    pub struct SaveProviderRequest {
        /// The provider's name.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The provider's endpoints and credentials.
        pub client: OidcClient,
    }

    /// Check that a sign-in was started here by the holder of this verifier.
    pub struct CheckStateRequest {
        /// The query parameter `state` with which the browser returned.
        #[schemars(transform = STATE.on())]
        pub state: String,
        /// The PKCE verifier that the web page kept.
        #[schemars(transform = VERIFIER.on())]
        pub code_verifier: String,
    }

    /// A sign-in that is in progress.
    pub struct Started {
        /// The provider.
        pub client: OidcClient,
        /// The URL to which the provider sent the browser back.
        pub redirect_url: String,
    }

    /// The person whom a provider has signed in.
    pub struct Identity {
        /// The key of the entity that records which user has this issuer and subject.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The email address in its stored form, if the provider has verified it. Otherwise it is empty.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The person's name and picture.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
        /// The provider's name.
        #[schemars(transform = TEXT.on())]
        pub provider: String,
        /// Whether the provider knows who owns the address now.
        pub is_authoritative: bool,
    }

    /// Read the identity for which an authorization code was exchanged. Its name is empty if there is none.
    pub struct RecallRequest {
        /// The key of the sign-in's entity.
        #[schemars(transform = TEXT.on())]
        pub attempt: String,
    }

    /// Store the identity for which a code was exchanged, and generate an id in case the user is new.
    pub struct RememberRequest {
        /// The key of the sign-in's entity.
        #[schemars(transform = TEXT.on())]
        pub attempt: String,
        /// The identity that the provider returned.
        pub identity: Identity,
    }

    /// Find the user that has a name. The key is empty if there is none.
    pub struct ResolveRequest {
        /// The key of the name's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
    }

    /// Create a user who has a verified address and no password.
    pub struct InsertVerifiedRequest {
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
        /// The address in its stored form.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The user's first profile.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
    }

    /// Link a provider identity to the user who has verified the same email address.
    pub struct LinkRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The identity that the provider returned.
        pub identity: Identity,
        /// The handle of the session that the caller presented.
        #[schemars(transform = TEXT.on())]
        pub session: String,
    }

    /// Open a session for the user to whom a provider identity is linked.
    pub struct AdmitIdentityRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The entity key of the provider identity, as in `Identity::name`.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The key of the sign-in's entity. A sign-in can open only one session.
        #[schemars(transform = TEXT.on())]
        pub attempt: String,
        /// The code of the second factor.
        #[schemars(transform = TEXT.on())]
        pub code: String,
        /// The user's device, which ListSessions shows.
        #[schemars(transform = TEXT.on())]
        pub device: String,
        /// The identity's address if the provider is authoritative for it, and otherwise empty.
        #[schemars(transform = TEXT.on())]
        pub owned_email: String,
    }
}
