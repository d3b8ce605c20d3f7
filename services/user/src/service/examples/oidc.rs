//! The examples of OpenID Connect. The tests supply the provider.

use super::access::signed_in;
use crate::api::*;
use crate::service::keys;
use sdk::Service;

pub const NAME: &str = "example";
pub const ISSUER: &str = "https://id.example.com";
const CLIENT_ID: &str = "photos";
const PAGE: &str = "https://photos.example.com/";
pub const VERIFIER: &str = "use-32-random-bytes-in-url-safe-base64-here";
const CHALLENGE: &str = "4UBQ-0mgQXWky2ndItrjFPZOLbXpkIfLtBD9yPDe2n4";
pub const STATE: &str = "example.600.XNLCoDyoV8YDZib5gHWtjx8V1v9Yiv5rUUWwErABNMo";
pub const GRACE_ID: &str = "6c7065fa-03f8-4250-a1ef-268c86287497";
pub const SESSION: &str = "20xkcCQ7yg5pBe9Tp01gLcuxW84Z5psXPoJfSpaqxB3vwhubIfXGtjYNsh1SQ3lJL4AGRlsY2mUGzcIVl8xzum\
    RK6bxnHGbtwwsrjNdNSDqdlPnhWtu1N64gcKLKw8eS";
const SIGNATURE: &str = "IKGb0FaAMZCyjHv46dpfpcvtczDpl_kf4cjuJnVgHw4";

pub fn add(service: Service) -> Service {
    let (name, issuer, client_id) = (String::from(NAME), String::from(ISSUER), String::from(CLIENT_ID));
    let listed = OidcProvider {
        name,
        issuer,
        client_id,
        redirect_urls: vec![PAGE.into()],
        has_secret: true,
        ..Default::default()
    };
    let OidcProvider { name, issuer, client_id, redirect_urls, .. } = listed.clone();
    let url = format!(
        "{ISSUER}/authorize?response_type=code&scope=openid%20email&client_id={CLIENT_ID}\
         &redirect_uri=https%3A%2F%2Fphotos.example.com%2F&state={STATE}&nonce={}\
         &code_challenge={CHALLENGE}&code_challenge_method=S256",
        keys::digest(STATE)
    );
    let (username, email) = (keys::generated_username(GRACE_ID), "grace@example.com".into());
    let grace = Account { id: GRACE_ID.into(), username, email, verified: true, ..Default::default() };
    service
        .example(
            "Add an OpenID Connect provider",
            SetOidcProviderRequest {
                name,
                issuer,
                client_id,
                client_secret: "the-secret".into(),
                redirect_urls,
                ..Default::default()
            },
            Done {},
        )
        .example(
            "List the providers",
            ListOidcProvidersRequest {},
            ListOidcProvidersResponse { providers: vec![listed] },
        )
        .example(
            "Send a user to the provider",
            StartOidcRequest { provider: NAME.into(), redirect_url: PAGE.into(), code_challenge: CHALLENGE.into() },
            StartOidcResponse { url },
        )
        .example(
            "Sign in the user who has come back",
            FinishOidcRequest::default().state(STATE.into()).code("the-code".into()).code_verifier(VERIFIER.into()),
            signed_in(grace, SESSION, SIGNATURE),
        )
}

pub fn add_removal(service: Service) -> Service {
    service.example("Remove a provider", DeleteOidcProviderRequest { name: NAME.into() }, Done {})
}
