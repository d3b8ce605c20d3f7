//! The endpoints of `event`.

use super::endpoint::{Both, ByName, ByTopic, Command, Limit, Listing, Query, command, listing, query};
use crate::document::{Field, Object};
use crate::model::live::Count;
use crate::model::spec::Group;
use serde::{Deserialize, Serialize};

pub const TOPICS: Listing<ListTopics, ByName> = listing("event.Topics", "topics");
pub const GROUPS: Query<ByTopic, Groups> = query("event.Groups");
pub const ALL_GROUPS: Query<ListGroups, Groups> = query("event.Groups");
pub const READ: Query<Both<ByTopic, Limit>, Events> = query("event.Read");
pub const DEAD_LETTERS: Listing<ByGroup, Event> = listing("event.DeadLetters", "dead_letters");
pub const CONFIGURE_GROUP: Command<Both<ByGroup, Group>> = command("event.ConfigureGroup");
pub const DELETE_GROUP: Command<ByGroup> = command("event.DeleteGroup");
pub const SET_WEBHOOK: Command<Both<ByGroup, Webhook>> = command("event.SetWebhook");
pub const DELETE_WEBHOOK: Command<ByGroup> = command("event.DeleteWebhook");
pub const RESERVE_TRIGGER: Command<Both<ByGroup, Reserve>> = command("event.ReserveTrigger");

#[derive(Serialize)]
pub struct ByGroup {
    topic: String,
    group: String,
}

impl ByGroup {
    pub fn new(topic: &str, group: &str) -> ByGroup {
        ByGroup { topic: topic.into(), group: group.into() }
    }
}

#[derive(Serialize)]
pub struct ListTopics {
    pub include_empty: bool,
}

#[derive(Serialize)]
pub struct ListGroups {
    pub topic: String,
    pub triggers: bool,
}

#[derive(Default, Deserialize)]
pub struct Groups {
    pub groups: Vec<Both<GroupState, Object>>,
}

#[derive(Deserialize)]
pub struct GroupState {
    pub name: String,
    pub lag: Count,
    pub dead_letters: Count,
    pub consumers: Count,
    #[serde(default)]
    pub trigger: bool,
    /// Whether the group of a trigger collects events for its next consumer.
    #[serde(default)]
    pub reserved: bool,
}

#[derive(Deserialize)]
pub struct Events {
    pub events: Vec<Event>,
}

#[derive(Deserialize)]
pub struct Event {
    pub timestamp: String,
}

#[derive(Serialize)]
pub struct Webhook {
    pub url: Field<String>,
    pub secret: Field<String>,
    pub concurrency: Field<u64>,
}

#[derive(Clone, Default, Serialize)]
pub struct Reserve {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub cancel: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub resume: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub discard: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
}
