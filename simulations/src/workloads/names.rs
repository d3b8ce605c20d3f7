//! Users compete for a few usernames and email addresses (P11). No name ever belongs to two users, a rejected call
//! changes nothing, and at the end no name is reserved without an owner.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all};
use services::user::*;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

const CLIENTS: usize = 3;
const NAMES: u64 = 3;
/// The competing users are imported with this password hash, because computing one for each would take most of a seed's
/// time.
const HASH: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

/// A username and an email.
type Names = [String; 2];

pub async fn run(run: Run) -> Result<(), String> {
    let held = Mutex::default();
    let racing = try_join_all((0..CLIENTS).map(|n| race(&run, format!("racer-{n}"), &held)));
    try_join(racing, change_password(&run)).await?;
    let client = run.client(run.account());
    let sign_ups = (0..NAMES).map(|n| client.call(sign_up("", names(n, n))));
    must_succeed("a sign-up with a free name", try_join_all(sign_ups).await).map(drop)
}

fn names(username: u64, email: u64) -> Names {
    [format!("name{username}"), format!("mail{email}@example.com")]
}

fn sign_up(id: &str, [username, email]: Names) -> CreateRequest {
    CreateRequest { id: id.into(), username, email, password_hash: HASH.into(), ..Default::default() }
}

/// Competes for names as the user `id`, which only this client changes. `held` contains the names that users certainly
/// own, because they have no call in flight.
async fn race(run: &Run, id: String, held: &Mutex<BTreeSet<String>>) -> Result<(), String> {
    let held = || held.lock().unwrap_or_else(PoisonError::into_inner);
    let (client, mut own) = (run.client(run.account()), None::<Names>);
    while run.goes_on() || own.is_some() {
        let deletes = own.is_some() && (!run.goes_on() || run.between(0, 2) == 0);
        let wanted = (!deletes).then(|| names(run.between(0, NAMES - 1), run.between(0, NAMES - 1)));
        held().retain(|name| own.as_ref().is_none_or(|own| !own.contains(name)));
        let answer = match wanted.clone() {
            None => client.call(DeleteRequest { id: id.clone() }).await.map(drop),
            Some(names) if own.is_none() => client.call(sign_up(&id, names)).await.map(drop),
            Some([username, email]) => {
                client.call(UpdateRequest { id: id.clone(), username, email, ..Default::default() }).await.map(drop)
            }
        };
        if !answer.as_ref().is_err_and(|error| error.is(&EMAIL_TAKEN) || error.is(&USERNAME_TAKEN)) {
            must_succeed("a claim", answer)?;
            own = wanted;
        }
        if let Some(name) = own.iter().flatten().find(|name| !held().insert(name.to_string())) {
            return violation(format!("{name} belongs to both {id} and another user"));
        }
        check_lookups(&client, &id, &own).await?;
        run.pause(600).await;
    }
    Ok(())
}

/// Checks that every lookup of the user matches the changes that were acknowledged to its client.
async fn check_lookups(client: &Client, id: &str, own: &Option<Names>) -> Result<(), String> {
    let lookups = match own.clone() {
        None => vec![ReadRequest { id: id.into(), ..Default::default() }],
        Some([username, email]) => {
            vec![ReadRequest { username, ..Default::default() }, ReadRequest { email, ..Default::default() }]
        }
    };
    for lookup in lookups {
        let found = match client.call(lookup.clone()).await {
            Err(error) if error.is(&NOT_FOUND) => None,
            answer => Some(must_succeed("a read", answer)?.account),
        };
        let found = found.map(|user| (user.id, [user.username, user.email]));
        if found != own.clone().map(|own| (id.to_string(), own)) {
            return violation(format!("{id} should have the names {own:?}, but the lookup {lookup:?} found {found:?}"));
        }
    }
    Ok(())
}

/// Signs up, changes the password and logs in. These handlers draw random salts and modify what they have read, and
/// must still produce one result however often they are restarted.
async fn change_password(run: &Run) -> Result<(), String> {
    let (client, [username, email]) = (run.client(run.account()), names(NAMES, NAMES));
    let [old_password, new_password, confirm_password, password] =
        ["Password1", "Password2", "Password2", "Password2"].map(String::from);
    let create =
        CreateRequest { username: username.clone(), email, password: old_password.clone(), ..Default::default() };
    run.pause(3000).await;
    let user_id = must_succeed("a sign-up", client.call(create).await)?.account.id;
    run.pause(3000).await;
    must_succeed(
        "a new password",
        client.call(UpdatePasswordRequest { user_id, old_password, new_password, confirm_password }).await,
    )?;
    must_succeed("a login", client.call(LoginRequest { username, password, ..Default::default() }).await).map(drop)
}
