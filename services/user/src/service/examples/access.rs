//! The examples of what a web page calls.

use crate::api::*;
use crate::service::keys;
use sdk::Service;

const ID: &str = "5f63acb9-575b-4369-a150-c4116aa3ce2a";
const EMAIL: &str = "ada@example.com";
const FIRST_SESSION: &str = "7YNPe5IXWbd5gFnx3Ftn6hF10GtzR5bWdrlUiXyg9u4VdyKKeTJmeeYqdtIg5f10BxGZ6pLuRwj2fHbGCSLoZN\
    cjaEvB67ezPs5i2pwm7YJ79s4sCbLZXy2ZHt2kuKy4";
const FIRST_SIGNATURE: &str = "g5OV37cJ-lEN-aqMXbuIu75x4ODMvJ7Zm9takIRSXHw";
const SECOND_SESSION: &str = "7YNPe5IXWbd5gFnx3Ftn6hcE5vBPmyTIMT8CXeS51YglFnU8sHiv8yoDJTCbshvEOKIaOPGMEwtRGsMCGmX6Du\
    11frJcUEnpVyPHaxrMHy1qImwYMUzm6z5qjcGfvqPN";
const SECOND_SIGNATURE: &str = "zHiSS1TEWMqSz9_ABueEJb3KTJ4_X99KkSo3TlKFk8k";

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
