//! Guests sign up by a magic link and delete themselves, and users are imported, while nodes fail. A retry returns the
//! first reply, a guest keeps their id, nobody is created twice, and each change is published exactly once.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use sdk::end_user::EndUser;
use sdk::{Request, Service};
use services::{event, user::*};

const TOPIC: &str = "deleted";
const CHANGES: &str = "users";
const ROUNDS_MAX: usize = 10;

/// Makes a call as an end user and repeats it, as a client that has lost the reply would.
async fn twice<R: Request>(
    client: &Client,
    users: &Service,
    user: &EndUser,
    id: &str,
    request: R,
) -> Result<[R::Response; 2], String> {
    let first = must_succeed(id, client.call_as_user(users, user, id, request.clone()).await)?;
    Ok([first, must_succeed(&format!("the retry of {id}"), client.call_as_user(users, user, id, request).await)?])
}

fn check_same_session([first, retry]: [SignInResponse; 2]) -> Result<SignInResponse, String> {
    if (&first.user.id, &first.session_id) != (&retry.user.id, &retry.session_id) {
        return violation(format!("a sign-in returned {first:?} and then {retry:?}"));
    }
    Ok(first)
}

pub async fn run(run: Run) -> Result<(), String> {
    let (client, users, mut deleted) = (run.client(run.account()), service(), vec![]);
    let options = SignInOptions::default().guests(true).magic_link_urls(vec!["https://example.com/".into()]);
    let options =
        options.self_deletion(true).deletion_topic(TOPIC.into()).session_seconds(86_400).sliding_sessions(true);
    let options = options.topic(CHANGES.into());
    must_succeed("the options", client.call(SetSignInOptionsRequest::default().options(options)).await)?;
    for n in (0..ROUNDS_MAX).take_while(|n| *n == 0 || run.goes_on()) {
        deleted.push(visit(&client, &users, n).await?);
        let imported = (0..=n).map(|n| ImportedUser::default().email(format!("imported{n}@example.com"))).collect();
        let results = must_succeed("an import", client.call(ImportRequest::default().users(imported)).await)?.results;
        if !results.iter().map(|result| result.status.as_str()).eq(std::iter::repeat_n("exists", n).chain(["created"]))
        {
            return violation(format!("import {n} returned {results:?}"));
        }
        run.pause(2000).await;
    }
    let left = must_succeed("a listing", client.call(ListRequest::default()).await)?.users;
    let events = must_succeed(
        "the events",
        client.call(event::ReadRequest { topic: TOPIC.into(), ..Default::default() }).await,
    )?
    .events;
    let published: Vec<_> = events.iter().map(|event| event.message.0["id"].as_str().unwrap_or_default()).collect();
    if left.len() != deleted.len() || published != deleted {
        return violation(format!(
            "expected one event for each deleted user of {deleted:?} and as many imported users, \
             but found the events {published:?} and the users {left:?}"
        ));
    }
    check_changes(&client, &deleted).await
}

async fn check_changes(client: &Client, visitors: &[String]) -> Result<(), String> {
    let read = event::ReadRequest { topic: CHANGES.into(), limit: 100, ..Default::default() };
    let events = must_succeed("the changes", client.call(read).await)?.events;
    for id in visitors {
        let own = events.iter().map(|event| &event.message.0).filter(|message| message["id"] == **id);
        let kinds: Vec<_> = own.filter_map(|message| message["event"].as_str()).collect();
        if kinds != ["create_guest", "create", "delete"] {
            return violation(format!("the user {id} has the events {kinds:?}"));
        }
    }
    Ok(())
}

/// Takes one visitor from guest to deletion, and returns their id.
async fn visit(client: &Client, users: &Service, n: usize) -> Result<String, String> {
    let (anonymous, email) = (EndUser::default(), format!("visitor{n}@example.com"));
    let guest = check_same_session(
        twice(client, users, &anonymous, &format!("guest-{n}"), SignInAsGuestRequest::default()).await?,
    )?;
    twice(
        client,
        users,
        &anonymous,
        &format!("renew-{n}"),
        RefreshRequest::default().session_id(guest.session_id.clone()),
    )
    .await?;
    let send = SendSignInLinkRequest::default().email(email.clone()).session_id(guest.session_id.clone());
    twice(client, users, &anonymous, &format!("send-{n}"), send).await?;
    let mails = must_succeed("the outbox", client.call(OutboxRequest { to: email }).await)?.mails;
    let token = mails.first().and_then(|mail| mail.text.split_once("#sign_in=")?.1.lines().next()).unwrap_or_default();
    let follow = SignInWithLinkRequest::default().token(token.into()).session_id(guest.session_id);
    let signed_in = check_same_session(twice(client, users, &anonymous, &format!("follow-{n}"), follow).await?)?;
    if signed_in.user.id != guest.user.id {
        return violation(format!("the guest {} became {}", guest.user.id, signed_in.user.id));
    }
    let mut session_id = signed_in.session_id;
    for renewal in 0..2 {
        let refresh = RefreshRequest::default().session_id(session_id);
        let [_, retry] = twice(client, users, &anonymous, &format!("rotate-{n}-{renewal}"), refresh).await?;
        session_id = retry.session_id;
    }
    let listed =
        must_succeed("the sessions", client.call(ListSessionsRequest { user_id: guest.user.id.clone() }).await)?
            .sessions;
    let [session] = &listed[..] else { return violation(format!("{} has the sessions {listed:?}", guest.user.id)) };
    let user = EndUser::default().id(guest.user.id).session(session.handle.clone());
    twice(client, users, &user, &format!("delete-{n}"), DeleteRequest { id: user.id.clone() }).await?;
    Ok(user.id)
}
