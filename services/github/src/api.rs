//! The endpoints, errors, requests and responses of the `github` service.

use sdk::settings::Setting;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { github [BuiltIn]:
    [Grantable, ChangesDefinitions] sensitive Handler Authorize(AuthorizeRequest) -> AuthorizeResponse;
    [Grantable] reads Handler ListRepos(ListReposRequest) -> ListReposResponse;
    [Grantable] reads Handler ListBranches(ListBranchesRequest) -> ListBranchesResponse;
    [Grantable]
    Query Installations(InstallationsRequest) -> InstallationsResponse, key(|_: &InstallationsRequest| ENTITY.to_string(), "the account");
    [Grantable, ChangesDefinitions]
    frees Command Unlink(UnlinkRequest) -> UnlinkResponse, key(|_: &UnlinkRequest| ENTITY.to_string(), "the account");

    internal sensitive Handler Token(TokenRequest) -> TokenResponse;
    internal sensitive Command Store(Link) -> AuthorizeResponse, key(|_: &Link| ENTITY.to_string(), "the account");
    internal sensitive Query Load(LoadRequest) -> Links, key(|_: &LoadRequest| ENTITY.to_string(), "the account");
}

/// The base URL of the REST API. `app` and `function` download archives from it.
pub static API: Setting =
    Setting::url("github.api", "The base URL of GitHub's REST API.").default("https://api.github.com");

/// The id of the link that holds an account's own access token.
pub const TOKEN_LINK: &str = "token";
/// The most items that are read from a list at GitHub, such as a link's repositories or a repository's branches.
pub const LISTED_MAX: usize = 1000;
const ENTITY: &str = "links";

/// The request has neither a token nor both a code and an installation.
pub const BAD_AUTHORIZATION: Reason = Reason::bad_request("bad_authorization");
/// The repository is not in the form `owner/name`.
pub const BAD_REPO: Reason = Reason::bad_request("bad_repo");
/// GitHub rejected the code or the token, or its user cannot access the installation.
pub const NOT_ACCESSIBLE: Reason = Reason::forbidden("not_accessible");
/// The account has no link to GitHub, or none with access to the repository.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The account already has 20 links.
pub const TOO_MANY_LINKS: Reason = Reason::conflict("too_many_links");

const TEXT: Bound = Bound::bytes(0, 512);
const REPOS: Bound = Bound::items(0, LISTED_MAX).each(&TEXT);

api_types! {
    /// Links your account to GitHub, with an access token or an installation of the cluster's GitHub App.
    pub struct AuthorizeRequest {
        /// The installation, from GitHub's redirect after the app was installed.
        #[schemars(transform = TEXT.on())]
        pub installation_id: String,
        /// The code from the same redirect.
        #[schemars(transform = TEXT.on())]
        pub code: String,
        /// A personal access token that may read contents, instead of the other fields. It replaces an earlier one.
        #[schemars(transform = TEXT.on())]
        pub token: String,
    }

    /// The link is stored.
    pub struct AuthorizeResponse {}

    /// Lists the repositories that your links to GitHub give access to.
    pub struct ListReposRequest {}

    /// The repositories, at most 1,000 for each link.
    pub struct ListReposResponse {
        /// Their names as `owner/name`, sorted.
        pub repos: Vec<String>,
        /// Whether GitHub has more repositories for a link than were read.
        pub truncated: bool,
    }

    /// Lists the branches of a repository.
    pub struct ListBranchesRequest {
        /// The repository as `owner/name`.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
    }

    /// The first 1,000 branches.
    pub struct ListBranchesResponse {
        /// Their names.
        pub branches: Vec<String>,
        /// Whether the repository has more branches.
        pub truncated: bool,
    }

    /// Lists your links to GitHub.
    pub struct InstallationsRequest {}

    /// A link to GitHub.
    pub struct Installation {
        /// The installation, or `token` for a personal access token.
        pub installation_id: String,
        /// The GitHub user or organisation.
        pub owner: String,
        /// When the link was made.
        pub created: Rfc3339,
    }

    /// The links.
    pub struct InstallationsResponse {
        /// The links, ordered by id.
        pub installations: Vec<Installation>,
    }

    /// Removes a link. The token or installation stays valid at GitHub.
    pub struct UnlinkRequest {
        /// The installation, or `token`. It does not have to exist.
        #[schemars(transform = TEXT.on())]
        pub installation_id: String,
    }

    /// The link is gone.
    pub struct UnlinkResponse {}

    /// Returns a token with which another service can read a repository.
    pub struct TokenRequest {
        /// The calling account, or empty.
        #[schemars(transform = TEXT.on())]
        pub tenant_id: String,
        /// The repository as `owner/name`.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
    }

    /// A token for GitHub.
    pub struct TokenResponse {
        /// The token.
        pub token: String,
    }

    /// A link with its credentials.
    pub struct Link {
        /// The installation, or `token`.
        #[schemars(transform = TEXT.on())]
        pub id: String,
        /// The GitHub user or organisation.
        #[schemars(transform = TEXT.on())]
        pub owner: String,
        /// The personal access token, if this is not an installation.
        #[schemars(transform = TEXT.on())]
        pub token: String,
        /// Whether only `repos` may be read, because the user who made the link does not own the installation.
        pub is_restricted: bool,
        /// The repositories that the user could read when the link was made.
        #[schemars(transform = REPOS.on())]
        pub repos: Vec<String>,
    }

    /// Reads the account's links.
    pub struct LoadRequest {}

    /// An account's links.
    pub struct Links {
        /// The links, with the installations first.
        pub links: Vec<Link>,
    }
}

/// Returns whether text can be the name of an owner or a repository, and is therefore safe in a URL's path.
pub fn is_name(text: &str) -> bool {
    !matches!(text, "" | "." | "..") && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"_.-".contains(&c))
}
