//! Publishes sign-ups and deletions on the account's topics. The commit that changes a user sends a message to the
//! entity `settings`, which knows the topics, so each event is published once and in order.

use super::options::OPTIONS;
use super::users;
use crate::api::{internal_policy::UserCreatedRequest, internal_sign_in::UserDeletedRequest, *};
use sdk::prelude::*;
use service_event::PublishRequest;

pub fn signed_up(tx: &mut Tx, account: &Account) -> Result<()> {
    tx.send(UserCreatedRequest { id: account.id.clone(), is_guest: users::is_guest(account) })?.or_parked();
    Ok(())
}

pub fn user_created(tx: &mut Tx, req: UserCreatedRequest) -> Result<Done> {
    let topic = tx.get_or_default(&OPTIONS)?.topic;
    publish(tx, topic, if req.is_guest { "create_guest" } else { "create" }, &req.id)
}

pub fn user_deleted(tx: &mut Tx, req: UserDeletedRequest) -> Result<Done> {
    let SignInOptions { deletion_topic, topic, .. } = tx.get_or_default(&OPTIONS)?;
    publish(tx, deletion_topic, "delete", &req.id)?;
    publish(tx, topic, "delete", &req.id)
}

fn publish(tx: &mut Tx, topic: String, event: &str, id: &str) -> Result<Done> {
    if !topic.is_empty() {
        let fields = [("event", event), ("id", id)];
        let message = JsonObject(fields.into_iter().map(|(name, text)| (name.into(), text.into())).collect());
        tx.send(PublishRequest { topic, message, key: id.into(), ..Default::default() })?.or_parked();
    }
    Ok(Done {})
}
