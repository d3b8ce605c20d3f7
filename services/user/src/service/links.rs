//! Magic links that a web page requests. A link signs in its recipient, and creates the user if there is none.
//!
//! A link is stored in the entity of its email address, so a known and an unknown address get the same reply in the
//! same time. Its token is the address in Base64, a dot and a secret.

use super::identity_rows::FINISHED;
use super::mails::{self, MAILS};
use super::policy::LINK_SECS;
use super::proof_state::{self, Proof};
use super::provider::MailProvider;
use super::session_rules;
use super::sign_up_hook::{self, Applicant};
use super::tokens::{self, LINK_PROOFS, LINKS, Link};
use super::{access, credentials, email, keys, options, passwords, proof, second_factor, sessions, templates, users};
use crate::api::{internal::*, internal_oidc::InsertVerifiedRequest, internal_sign_in::*, *};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use sdk::EndUser;
use sdk::prelude::*;
use service_otp::draw;
use service_support_common::inner;
use std::time::Duration;

/// The longest lifetime of a stored link. Before format 8, links could last this long.
const LIFETIME_MAX: Duration = Duration::from_secs(15 * 60);
const SECRET_CHARS: usize = 43;

pub async fn send(cx: Cx, provider: &MailProvider, req: SendSignInLinkRequest) -> Result<Done> {
    let options = enabled_options(&cx).await?;
    let page = options.magic_link_urls.iter().find(|page| req.redirect_url.is_empty() || **page == req.redirect_url);
    let page = page.ok_or_else(|| BAD_REDIRECT_URL.because("redirect_url: must equal one of the magic_link_urls"))?;
    let (to, destination) = (email::parse_new(&req.email)?, provider.destination(&cx).await?);
    let MailTemplate { from_name, subject, text_content: text, .. } = templates::magic_link(&cx).await?;
    let (name, session) = (email::key(&to), keys::digest(&req.session_id));
    let proof = if options.before_sign_up.is_empty() { String::new() } else { req.proof };
    let issue = IssueLinkRequest { name: name.clone(), email: to.clone(), session, lifetime_secs: LINK_SECS, proof };
    let issued = inner::call(&cx, issue).await?;
    let fill = |text: &str, token: &str| text.replace(mails::LINK, &format!("{page}#sign_in={token}"));
    mails::deliver(&cx, destination, Mail { to, from_name, subject, text, ..Mail::default() }, name, issued, &fill)
        .await
}

async fn enabled_options(cx: &Cx) -> Result<SignInOptions> {
    let options = options::load(cx).await?;
    options::require(!options.magic_link_urls.is_empty(), "magic_link_urls").map(|()| options)
}

pub fn issue(tx: &mut Tx, req: IssueLinkRequest) -> Result<Issued> {
    MAILS.check(tx)?;
    MAILS.count(tx)?;
    let secret = draw::code(tx, keys::ALPHANUMERIC, SECRET_CHARS);
    let token = format!("{}.{secret}", BASE64.encode(email::ascii(&req.email)));
    let link = Link { email: req.email, session: req.session };
    let lifetime = Duration::from_secs(req.lifetime_secs.into());
    let (digest, end) = (keys::digest(&token), tx.now().plus(lifetime));
    tx.put_at_until(&LINKS, &digest, &link, end)?;
    if !req.proof.is_empty() {
        tx.put_at_until(&LINK_PROOFS, &digest, &req.proof, end)?;
    }
    Ok(Issued { token, mail_id: tx.new_id() })
}

pub async fn sign_in(cx: Cx, caller: EndUser, req: SignInWithLinkRequest) -> Result<SignInResponse> {
    let options = enabled_options(&cx).await?;
    let keep_password = req.keep_password || !req.password.is_empty() || !req.remove_password;
    let SignInWithLinkRequest { token, totp_code: code, device, session_id, password, proof, .. } = req;
    let name = email::key(&address_of(&token).ok_or_else(not_valid)?);
    let session_id = session_rules::present(&cx, &session_id).await?;
    let (link, session) = (keys::digest(&token), keys::digest(&session_id));
    let checked = inner::call(&cx, CheckLinkRequest { name: name.clone(), link: link.clone() }).await?;
    if checked.key.is_empty() {
        let proof = if proof.is_empty() { &checked.proof } else { &proof };
        let applicant = Applicant { method: "link", email: &checked.email, proof, ..Applicant::default() };
        sign_up_hook::check(&cx, &options, &checked.new_id, applicant).await?;
    }
    // A guest is signed up only if their own session asked for the link. Otherwise an attacker could send a guest a
    // link for the attacker's address, and so take over the guest's data.
    let guest = if checked.session == session { session_id.as_str() } else { "" };
    let key = user_of(&cx, checked, guest).await?;
    let stamp = if password.is_empty() { None } else { Some(passwords::check(&cx, key.clone(), password).await?) };
    let admit =
        AdmitByLinkRequest { key, name: name.clone(), link: link.clone(), session, code, device, keep_password, stamp };
    let session = match inner::call(&cx, admit).await? {
        Admitted { session: Some(session), .. } => session,
        Admitted { password_fits: false, .. } if keep_password => {
            return Err(PASSWORD_NEEDED.because("password: must be the user's password, or the link would remove it"));
        }
        Admitted { .. } => return Err(second_factor::totp_code_needed()),
    };
    inner::call(&cx, SpendLinkRequest { name, link }).await?;
    access::grant_for_new(&cx, caller, session).await
}

fn address_of(token: &str) -> Option<String> {
    let address = String::from_utf8(BASE64.decode(token.split_once('.')?.0).ok()?).ok()?;
    email::parse_new(&address).ok()
}

/// Returns the key of the user who has the link's address. If no user has it, the address is given to the guest, or
/// else to a new user.
async fn user_of(cx: &Cx, link: CheckedLink, guest_session_id: &str) -> Result<String> {
    let CheckedLink { email, key, new_id, .. } = link;
    if !key.is_empty() {
        return Ok(key);
    }
    let upgrade = UpgradeGuestRequest::default().email(email.clone());
    if let Some(key) = access::try_upgrade(cx, guest_session_id, &new_id, upgrade).await? {
        return Ok(key);
    }
    let key = keys::of_id(&new_id);
    inner::call(cx, InsertVerifiedRequest::default().id(new_id).email(email)).await?;
    Ok(key)
}

pub fn check(tx: &mut Tx, req: CheckLinkRequest) -> Result<CheckedLink> {
    let Link { email, session } = tx.get_at(&LINKS, &req.link)?.ok_or_else(not_valid)?;
    let proof = tx.get_at(&LINK_PROOFS, &req.link)?.unwrap_or_default();
    Ok(CheckedLink { email, session, key: sdk::names::holder(tx)?.unwrap_or_default(), new_id: tx.new_id(), proof })
}

pub fn spend(tx: &mut Tx, req: SpendLinkRequest) -> Result<Done> {
    tx.delete_at(&LINKS, &req.link)?;
    Ok(Done {})
}

pub fn admit(tx: &mut Tx, req: AdmitByLinkRequest) -> Result<Admitted> {
    let account = users::named(tx, &req.name)?;
    let account = account
        .ok_or_else(|| IN_FLIGHT.because("another call is changing the user of this address").retry_after_ms(100))?;
    if tx.get_at(&FINISHED, &req.link)?.is_some() {
        return Err(not_valid());
    }
    if account.suspended {
        return Err(SUSPENDED.because("user is suspended"));
    }
    let needs_password = proof::would_remove_password(tx, &req.session)?;
    let knows_password = match &req.stamp {
        Some(stamp) if needs_password => passwords::is_proved(tx, stamp)?,
        _ => false,
    };
    let removes_password = needs_password && !knows_password;
    if removes_password && req.keep_password {
        return Ok(Admitted::default());
    }
    if !second_factor::passes(tx, req.code)? {
        return Ok(Admitted { password_fits: !removes_password, session: None });
    }
    tx.put_at_until(&FINISHED, &req.link, &(), tx.now().plus(LIFETIME_MAX))?;
    match knows_password {
        true => proof_state::set(tx, Proof::Proved)?,
        false => proof::hand_to_mailbox_owner(tx, &req.session)?,
    }
    if !account.verified {
        tokens::mark_verified(tx)?;
    }
    let session = sessions::open(tx, account.id, req.device, String::new())?;
    if removes_password {
        tx.put_until(&credentials::REMOVED_BY, &keys::digest(&session.id), sessions::time(session.expires))?;
    }
    Ok(Admitted { session: Some(session), ..Admitted::default() })
}

fn not_valid() -> Error {
    BAD_TOKEN.because(tokens::NOT_VALID)
}
