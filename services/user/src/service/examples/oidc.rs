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
pub const GRACE_ID: &str = "c31de75c-8c1c-4b44-8c7c-8e3ee8923e93";
pub const SESSION: &str = "60qvoKo2TsxhwOMrJB11F0JHllN0LwsaSF0CHtcJ7iehk14Q4jI4lMrMgS5rNm8R7cgAt3Am98HJCFEE3zewku\
    jgtGpw5ybHkzSFFLlGeR4Dl5Hj8vI6RKWUH6aDySR7";
const SIGNATURE: &str = "fINW0CAbjPB1OnRMtHELau2tikMMYTZ27uH5PHex8RM";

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
