//! The examples of what a web page calls.

use crate::api::*;
use crate::service::keys;
use sdk::Service;

const ID: &str = "19aabfdc-e3cb-4121-ba7b-28d59d0db4ca";
const EMAIL: &str = "ada@example.com";
const FIRST_SESSION: &str = "066F4Eol9LMnxLZQYsqo4PWRMZAryaHACZ9CUMQRfc1tPtjAjiBvFpI6fTs9OlV6Hh09Wwzf7XWr0KwZBLeVeA\
    66U89J0wrXpHnslzspHRD7DAjMVyM3kyWxPQSODIsM";
const FIRST_SIGNATURE: &str = "8pLewgoqmENzmwPEjEjUe_8SfxSj-3ei4PcZCbr9CtQ";
const SECOND_SESSION: &str = "066F4Eol9LMnxLZQYsqo4PMAYuY68BoSQcPzkP6LV7cBdEygmgMwyKEiTDqBaHs1OhTXObTu7GSZzGUNjL373k\
    YAzvz2eqfQ6YOFs1J18gcw5zEjhuYVI2RiHZXKe2ql";
const SECOND_SIGNATURE: &str = "7mAZzZYJGE_dp_jg7577Su9j59ClNXEsFuSeFbV79Hw";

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
    SignInResponse { user, access_token, expires: 900, session_id: session_id.into() }
}
