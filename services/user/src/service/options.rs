//! The account's sign-in options, which are stored in the entity `settings`.

use super::sign_up_hook;
use crate::api::*;
use sdk::Format;
use sdk::fetch::{Host, Url};
use sdk::prelude::*;
use service_support_common::inner;
use wire::Edition;
use wire::error::reasons::UPGRADE_PENDING;

/// A shorter forbidden word would occur in too many good passwords.
const WORD_CHARS_MIN: usize = 3;

pub static OPTIONS: Row<SignInOptions> = Row::new("sign_in_options");

pub fn set(tx: &mut Tx, SetSignInOptionsRequest { mut options }: SetSignInOptionsRequest) -> Result<Done> {
    check(&options)?;
    options.edition = match Edition::given(options.edition)? {
        None => tx.get_or_default(&OPTIONS)?.edition,
        Some(Edition::E2026) => 0,
        Some(edition) => edition.year(),
    };
    // Gate: the sign-in options from `edition` on.
    if options != known_to_format_6(&options) && !tx.is_active(Format::V7) {
        return Err(UPGRADE_PENDING.refuse("some of these sign-in options work only once every node has been upgraded"));
    }
    if options == SignInOptions::default() {
        tx.delete(&OPTIONS)?
    } else {
        tx.put(&OPTIONS, &options)?
    }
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

fn known_to_format_6(options: &SignInOptions) -> SignInOptions {
    SignInOptions {
        guests: options.guests,
        magic_link_urls: options.magic_link_urls.clone(),
        linking: options.linking,
        self_deletion: options.self_deletion,
        deletion_topic: options.deletion_topic.clone(),
        session_seconds: options.session_seconds,
        sliding_sessions: options.sliding_sessions,
        ..SignInOptions::default()
    }
}

pub fn get(view: &View, _: GetSignInOptionsRequest) -> Result<GetSignInOptionsResponse> {
    Ok(GetSignInOptionsResponse { options: view.get_or_default(&OPTIONS)? })
}

pub async fn load(cx: &Cx) -> Result<SignInOptions> {
    if !cx.is_active(Format::V5) {
        return Ok(SignInOptions::default());
    }
    Ok(inner::call(cx, GetSignInOptionsRequest {}).await?.options)
}

/// Works like [`load`], but does not shift the positions by which a released handler's calls are deduplicated.
pub async fn load_unnumbered(cx: &Cx) -> Result<SignInOptions> {
    load(&cx.under(" options")).await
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
