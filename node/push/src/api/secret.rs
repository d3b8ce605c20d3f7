//! The endpoints of `secret`.

use super::endpoint::{ByKey, ByPrefix, Command, Listing, Query, command, listing, query};
use crate::model::secrets::Secret;
use serde::Serialize;

pub const GET: Query<ByKey, Secret> = query("secret.Get");
pub const LIST: Listing<ByPrefix, String> = listing("secret.List", "keys");
pub const SET: Command<SetSecret> = command("secret.Set");
pub const DELETE: Command<ByKey> = command("secret.Delete");
pub const GET_NOTE: Query<ByKey, Secret> = query("secret.GetNote");
pub const LIST_NOTES: Listing<ByPrefix, String> = listing("secret.ListNotes", "keys");
pub const SET_NOTE: Command<SetSecret> = command("secret.SetNote");
pub const DELETE_NOTE: Command<ByKey> = command("secret.DeleteNote");

#[derive(Default, Serialize)]
pub struct SetSecret {
    pub key: String,
    pub value: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub if_version: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub if_absent: bool,
}

impl SetSecret {
    pub fn new(key: impl Into<String>, value: impl Into<String>) -> SetSecret {
        SetSecret { key: key.into(), value: value.into(), ..SetSecret::default() }
    }
}
