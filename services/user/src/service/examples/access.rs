//! The examples of what a web page calls.

use crate::api::*;
use crate::service::keys;
use sdk::Service;

const ID: &str = "1686c90f-0a98-411b-9eb6-c900f27536be";
const EMAIL: &str = "ada@example.com";
const FIRST_SESSION: &str = "69BuC1ufyv8sp6pWRJueIBQ7Rh4RNfkYX8NGMSp6qDvEp9LFyUBJywHzpzt0aNajL45BQKh2Qko4wtrpOt6320\
    qeEFkEPMfmm9ja5ZRsEMMnhJqusEjICIvpmN8LWPWK";
const FIRST_SIGNATURE: &str = "TPMoxyO_0m7UeUN7fBOq79b2kfRLo_groW6vgpA7ivA";
const SECOND_SESSION: &str = "69BuC1ufyv8sp6pWRJueIBUQUxjTbga9JtNoUa6jXhFxsYMM0Q8Fbtlfh3uGlDcyAs0NJkjb8nHZlFSlsEzgOu\
    rIQdHaSEizqwPEtEQPmDsQwwShLYKm6zjxSibXEIpA";
const SECOND_SIGNATURE: &str = "kUkHYn5QGEdzQXF9Cn6Qvt_jX3AQJgs35EvBxC-Grak";

pub fn add(service: Service) -> Service {
    let ada =
        Account { id: ID.into(), username: keys::generated_username(ID), email: EMAIL.into(), ..Default::default() };
    let second = signed_in(ada.clone(), SECOND_SESSION, SECOND_SIGNATURE);
    service
        .example(
            "Sign up from a web page",
            SignUpRequest::default().email(EMAIL.into()).password("Password1".into()),
            signed_in(ada, FIRST_SESSION, FIRST_SIGNATURE),
        )
        .example(
            "Sign in from a web page",
            SignInRequest::default().email(EMAIL.into()).password("Password1".into()),
            second.clone(),
        )
        .example("Renew an access token", RefreshRequest::default().session_id(SECOND_SESSION.into()), second)
}

pub fn signed_in(user: Account, session_id: &str, signature: &str) -> SignInResponse {
    let credential = format!("{}.{}.900..{signature}", keys::of_id(&user.id), keys::digest(session_id));
    let access_token = sdk::end_user::access_token("local", &credential);
    SignInResponse { user, access_token, expires: 900, session_id: session_id.into(), ..Default::default() }
}
