//! The examples of what a web page calls.

use crate::api::*;
use crate::service::keys;
use sdk::Service;

const ID: &str = "d2a2e2f1-1918-4976-b3f9-af88fbb50a56";
const EMAIL: &str = "ada@example.com";
const FIRST_SESSION: &str = "2CGiE4P10dRmJDUNDNqhwNm4bTn6jGuDhOJxVhEKWZgb7F22vb6Ko3rEo5njcuRTpq9FUGz3WZhWYs3RQT3f0w\
    eNAU0j58ececSqKdimuFdACwAyTqllkzQhtdPbGhCI";
const FIRST_SIGNATURE: &str = "2AtCZaW2-k4nojUzoHjpX-AvxE2htcCPlWSYkdmtgJE";
const SECOND_SESSION: &str = "2CGiE4P10dRmJDUNDNqhwNw1Xbn65w4YnEJBlIrZWiuRvzzpoO4JG09qScqMXzViW8cQrVsd4OLUNAJ0O3ykDF\
    napvxrI4mZkbvY66Jpt0BoXrYgL9HJLVSix0uheWYf";
const SECOND_SIGNATURE: &str = "gUuoff8MK72vga1ot2eA41YzDYNyCjwDI1TKFEm8K5g";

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
