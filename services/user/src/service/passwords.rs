//! Logins and password changes.
//!
//! A login has three steps: a command reads the hash, the handler checks the password against it, and a second command
//! accepts or refuses the login. After five failures that command refuses right and wrong passwords alike, however many
//! were being checked at once. It also refuses a password that was changed between the two commands.

use super::credentials::{FAILURES, PASSWORD, Password, replace};
use super::options::Sender;
use super::policy::PASSWORD_CHARS_MIN;
use super::session_rules::{self, Opened};
use super::waits::{self, wrong_credentials};
use super::{email, hashes, keys, options, proof, second_factor, sessions, strength, tokens, unlinking, users};
use crate::api::{internal::*, internal_sign_in::StorePasswordRequest, *};
use sdk::prelude::*;
use service_otp::draw;
use service_support_common::inner;

pub async fn login(cx: Cx, req: LoginRequest) -> Result<LoginResponse> {
    let Opened { session, is_restricted } = authenticate(cx, req).await?;
    if is_restricted { Err(second_factor::required()) } else { Ok(LoginResponse { session }) }
}

pub async fn authenticate(cx: Cx, req: LoginRequest) -> Result<Opened> {
    let LoginRequest { username, email, password, code, device, ip } = req;
    let name = users::name_key(&username, &email).ok_or_else(|| MISSING_FIELD.because("missing username or email"))?;
    let Found { key } = inner::call(&cx, FindRequest { name: name.clone() }).await?;
    let asked = ChallengeRequest { key: key.clone(), name, password: password.clone() };
    let Challenge { hash, stamp, salt } = inner::call(&cx, asked).await?;
    let attempt = salt.clone();
    let check = move || {
        let matched = hashes::matching_form(&password, &hash);
        // Compute the new hash even if the password is wrong. Otherwise the response time would reveal whether a guess
        // was right, even when the rate limit refuses the login.
        let form = matched.as_deref().unwrap_or(&password);
        let rehash = hashes::is_outdated(&hash).then(|| hashes::make(&hashes::normalize(form), &salt));
        let rehash = rehash.filter(|_| hashes::covers_whole(form, &hash)).unwrap_or_default();
        matched.map(|_| (stamp, rehash))
    };
    let (stamp, rehash) = cx.compute(check).await?.unwrap_or_default();
    waits::admit(&cx, &options::load_unnumbered(&cx).await?, &key, &attempt, !stamp.is_empty()).await?;
    open_session(&cx, AdmitRequest { key, stamp, rehash, code, device, ip }).await
}

/// Logs in a user who has just signed up with this password hash, without hashing the password again.
pub async fn first_session(cx: &Cx, key: String, hash: &str) -> Result<Opened> {
    let current = inner::call(cx, ChallengeRequest { key: key.clone(), ..ChallengeRequest::default() }).await?;
    let stamp = if current.hash == hash { current.stamp } else { String::new() };
    open_session(cx, AdmitRequest { key, stamp, ..AdmitRequest::default() }).await
}

/// Returns the stamp for [`is_proved`], which is empty if the password is wrong.
pub async fn check(cx: &Cx, key: String, password: String) -> Result<String> {
    let asked = ChallengeRequest { key, name: String::new(), password: password.clone() };
    let Challenge { hash, stamp, .. } = inner::call(cx, asked).await?;
    cx.compute(move || hashes::matching_form(&password, &hash).map(|_| stamp).unwrap_or_default()).await
}

async fn open_session(cx: &Cx, req: AdmitRequest) -> Result<Opened> {
    match inner::call(cx, req).await? {
        Admitted { session: Some(session), .. } => session_rules::apply_to_new(cx, session).await,
        Admitted { password_fits: true, .. } => Err(SECOND_FACTOR.because(second_factor::NEEDED)),
        Admitted { .. } => Err(wrong_credentials()),
    }
}

pub async fn update_password(cx: Cx, sender: Sender, req: UpdatePasswordRequest) -> Result<Done> {
    let UpdatePasswordRequest { user_id, old_password, new_password, confirm_password } = req;
    check_confirmed(&new_password, &confirm_password)?;
    let key = keys::of_id(&user_id);
    let options = options::load_for_password(&cx, sender).await?;
    check_strength(&cx, &options, &key, "new_password", &new_password).await?;
    let asked = ChallengeRequest { key: key.clone(), name: String::new(), password: old_password.clone() };
    let Challenge { hash, stamp, salt } = inner::call(&cx, asked).await?;
    let attempt = salt.clone();
    let new_password = hashes::normalize(&new_password);
    // The new hash is made whether or not the old password is right, as in `login`.
    let check =
        move || (hashes::matching_form(&old_password, &hash).map(|_| stamp), hashes::make(&new_password, &salt));
    let (stamp, hash) = cx.compute(check).await?;
    waits::admit(&cx, &options, &key, &attempt, stamp.is_some()).await?;
    let Verdict { accepted } = inner::call(&cx, RekeyRequest { key, stamp: stamp.unwrap_or_default(), hash }).await?;
    if accepted { Ok(Done {}) } else { Err(wrong_credentials()) }
}

pub async fn reset_password(cx: Cx, sender: Sender, req: ResetPasswordRequest) -> Result<Done> {
    check_confirmed(&req.new_password, &req.confirm_password)?;
    let options = options::load_for_password(&cx, sender).await?;
    // The username is not compared, because the refusal would reveal it to a caller who has no code.
    strength::check(&options, "new_password", &req.new_password, &[&req.email])?;
    let Found { key } = inner::call(&cx, FindRequest { name: email::key(&req.email) }).await?;
    let Drawn { salt, .. } = inner::call(&cx, DrawRequest {}).await?;
    let hash = hash(&cx, req.new_password, salt).await?;
    let Verdict { accepted } = inner::call(&cx, ResetRequest { key, code: req.code, hash }).await?;
    if accepted { Ok(Done {}) } else { Err(BAD_TOKEN.because("code is wrong, used or expired")) }
}

/// A retry draws the same salt, so it gets the stored reply and ends no session that was opened meanwhile.
pub async fn set_password(cx: Cx, req: SetPasswordRequest) -> Result<Done> {
    let key = keys::of_id(&req.user_id);
    let options = options::load_for_password(&cx, Sender::Server).await?;
    check_strength(&cx, &options, &key, "password", &req.password).await?;
    let Drawn { salt, .. } = inner::call(&cx, DrawRequest {}).await?;
    let hash = hash(&cx, req.password, salt).await?;
    inner::call(&cx, StorePasswordRequest { key, hash }).await
}

pub async fn hash(cx: &Cx, password: String, salt: String) -> Result<String> {
    let password = hashes::normalize(&password);
    cx.compute(move || hashes::make(&password, &salt)).await
}

/// Checks that a new user has either a valid password or a valid hash.
pub fn check_first(password: &str, hash: &str) -> Result<()> {
    match (password, hash) {
        (password, "") => strength::check_length("password", password, PASSWORD_CHARS_MIN),
        ("", hash) => hashes::check_import(hash),
        _ => Err(BAD_HASH.because("give password or password_hash, not both")),
    }
}

fn check_confirmed(password: &str, again: &str) -> Result<()> {
    if hashes::normalize(password) != hashes::normalize(again) {
        return Err(PASSWORDS_DIFFER.because("confirm_password does not match new_password"));
    }
    Ok(())
}

/// Checks the new password of an existing user.
async fn check_strength(cx: &Cx, options: &SignInOptions, key: &str, field: &str, password: &str) -> Result<()> {
    let user = match inner::call(&cx.under(" names"), ShowRequest { key: key.into(), name: String::new() }).await {
        Err(error) if error.is(&NOT_FOUND) => Account::default(),
        shown => shown?.account,
    };
    strength::check(options, field, password, &[&user.email, &user.username])
}

fn salt(tx: &mut Tx) -> String {
    draw::code(tx, keys::ALPHANUMERIC, 22)
}

/// Generates a user id and a salt. The id is random, and a retry gets it from the stored reply. It must not be the
/// entity's key, which is derived from the request id: a caller who reused a request id after its stored reply had
/// expired would get an earlier user's id.
pub fn draw(tx: &mut Tx, _: DrawRequest) -> Result<Drawn> {
    Ok(Drawn { id: tx.new_id(), salt: salt(tx) })
}

pub fn challenge(tx: &mut Tx, req: ChallengeRequest) -> Result<Challenge> {
    FAILURES.check(tx)?;
    let Password { hash, stamp } = users::named(tx, &req.name)?.and(tx.get(&PASSWORD)?).unwrap_or_default();
    Ok(Challenge { hash, stamp, salt: salt(tx) })
}

/// Returns whether the checked password is still the user's, and counts a failure if not.
pub fn is_proved(tx: &mut Tx, stamp: &str) -> Result<bool> {
    FAILURES.check(tx)?;
    let fits = tx.get(&PASSWORD)?.is_some_and(|password| password.stamp == stamp);
    if !fits {
        FAILURES.count(tx)?;
    }
    Ok(fits)
}

pub fn admit(tx: &mut Tx, req: AdmitRequest) -> Result<Admitted> {
    if !is_proved(tx, &req.stamp)? {
        return Ok(Admitted { password_fits: false, session: None });
    }
    let account = users::need(tx)?;
    if account.suspended {
        return Err(SUSPENDED.because("user is suspended"));
    }
    if !req.rehash.is_empty() {
        tx.put(&PASSWORD, &Password { hash: req.rehash, stamp: req.stamp })?;
    }
    if !second_factor::passes(tx, req.code)? {
        return Ok(Admitted { password_fits: true, session: None });
    }
    let session = sessions::open(tx, account.id, req.device, req.ip)?;
    proof::opened_with_password(tx, &session)?;
    waits::signed_in(tx)?;
    Ok(Admitted { password_fits: true, session: Some(session) })
}

pub fn rekey(tx: &mut Tx, req: RekeyRequest) -> Result<Verdict> {
    if is_proved(tx, &req.stamp)? { replace(tx, req.hash) } else { Ok(Verdict { accepted: false }) }
}

pub fn store(tx: &mut Tx, req: StorePasswordRequest) -> Result<Done> {
    // A guest would lose their only session, and has no address to sign in with.
    if users::is_guest(&users::need(tx)?) {
        return Err(IS_GUEST.because("the user is a guest, and gets a password by signing up"));
    }
    replace(tx, req.hash).map(|_| Done {})
}

pub fn reset(tx: &mut Tx, req: ResetRequest) -> Result<Verdict> {
    if !tokens::try_code(tx, req.code.trim())? {
        return Ok(Verdict { accepted: false });
    }
    // If the address was unverified, the person who resets the password may not be the one who created the account.
    // Unlink the provider identities, so that the creator loses access.
    if !users::need(tx)?.verified {
        unlinking::unlink_all(tx)?;
        tokens::mark_verified(tx)?;
    }
    proof::password_was_reset(tx)?;
    replace(tx, req.hash)
}
