//! The account's sign-in options, which are stored in the entity `settings`.

use super::sign_up_hook;
use crate::api::{internal_policy::*, *};
use sdk::fetch::{Host, Url};
use sdk::prelude::*;
use service_support_common::inner;

/// A shorter forbidden word would occur in too many good passwords.
const WORD_CHARS_MIN: usize = 3;

pub static OPTIONS: Row<SignInOptions> = Row::new("sign_in_options");

pub fn set(tx: &mut Tx, SetSignInOptionsRequest { mut options }: SetSignInOptionsRequest) -> Result<Done> {
    check(&options)?;
    options.reserved = 0;
    // Default options are stored too, because an account that has options is protected from common passwords.
    tx.put(&OPTIONS, &options)?;
    Ok(Done {})
}

fn check(options: &SignInOptions) -> Result<()> {
    let is_usable = |url: &&String| is_secure(url) && url.bytes().all(|sign| sign.is_ascii_graphic());
    let is_short = |word: &&String| word.trim().chars().count() < WORD_CHARS_MIN;
    let mistake = if let Some(url) = options.magic_link_urls.iter().find(|url| !is_usable(url)) {
        format!("magic_link_urls: {url:?} must be an https URL without a fragment")
    } else if let Some(word) = options.forbidden_password_words.iter().find(is_short) {
        format!("forbidden_password_words: {word:?} must have at least {WORD_CHARS_MIN} characters")
    } else if !options.before_sign_up.is_empty() && !sign_up_hook::is_name(&options.before_sign_up) {
        "before_sign_up: must name a function, or an endpoint such as shop-api.CheckSignUp".into()
    } else if !options.topic.is_empty() && options.topic.trim() == options.deletion_topic.trim() {
        "topic: must differ from deletion_topic, whose consumers may take every event for a deletion".into()
    } else if options.guests && options.require_second_factor {
        "require_second_factor: cannot be combined with guests, who can have no second factor".into()
    } else {
        return Ok(());
    };
    Err(BAD_OPTION.because(mistake))
}

pub fn get(view: &View, _: GetSignInOptionsRequest) -> Result<GetSignInOptionsResponse> {
    Ok(GetSignInOptionsResponse { options: view.get_or_default(&OPTIONS)? })
}

pub fn stored(view: &View, _: StoredOptionsRequest) -> Result<StoredOptions> {
    Ok(StoredOptions { options: view.get(&OPTIONS)? })
}

pub async fn load(cx: &Cx) -> Result<SignInOptions> {
    Ok(inner::call(cx, GetSignInOptionsRequest {}).await?.options)
}

/// Works like [`load`], but does not shift the positions by which a handler's calls are deduplicated.
pub async fn load_unnumbered(cx: &Cx) -> Result<SignInOptions> {
    load(&cx.under(" options")).await
}

/// Who has sent a new password.
#[derive(Clone, Copy, PartialEq)]
pub enum Sender {
    EndUser,
    Server,
}

/// Works like [`load_unnumbered`], for a call that sets a password. The servers of an account without options may set a
/// common password, as M3O's clients do.
pub async fn load_for_password(cx: &Cx, sender: Sender) -> Result<SignInOptions> {
    let stored = inner::call(&cx.under(" options"), StoredOptionsRequest {}).await?.options;
    Ok(stored.unwrap_or_else(|| SignInOptions::default().refuse_common_passwords(Some(sender == Sender::EndUser))))
}

/// Fails unless the option with this name is on.
pub fn require(is_on: bool, name: &str) -> Result<()> {
    if is_on { Ok(()) } else { Err(NOT_ENABLED.because(format!("the account's sign-in option {name} is off"))) }
}

/// Returns whether this is an HTTPS URL without a fragment. Plain HTTP is allowed on loopback, for development.
pub fn is_secure(text: &str) -> bool {
    let is_loopback = |host: &Host| match host {
        Host::Name(name) => name == "localhost" || name.ends_with(".localhost"),
        Host::Address(address) => address.is_loopback(),
    };
    !text.contains('#') && Url::parse(text).is_ok_and(|url| url.https || is_loopback(&url.host))
}
