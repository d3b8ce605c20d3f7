//! `[mail.KIND]`, `[sign_in]` and `[providers.NAME]`: how end users sign in, and the mails that they get.

use super::{BASE, Entry, Kind, Live, among, each, fields_of, mistake, number, request_fields, simple};
use crate::function::text;
use crate::project::Result;
use crate::project::api::Api;
use serde_json::{Value, json};

pub static MAIL: Kind = Kind {
    id: "mail",
    path: &["mail", "*"],
    endpoints: &["user.SetMailTemplate"],
    keys: || fields_of("user.SetMailTemplate", &["kind"], &[]),
    list: |api| Ok(templates(api)?.iter().map(|template| vec![text(template, "kind")]).collect()),
    read: |api, names| Ok(among(names, &templates(api)?, "kind", |template| Live::of(template, &(MAIL.keys)()))),
    apply: |api, entry| api.call("user.SetMailTemplate", entry.request("kind")).map(drop),
    ..BASE
};

fn templates(api: &Api) -> Result<Vec<Value>> {
    api.list("user.ListMailTemplates", json!({}), "templates")
}

pub static SIGN_IN: Kind = Kind {
    id: "sign_in",
    path: &["sign_in"],
    endpoints: &["user.SetSignInOptions"],
    keys: || {
        request_fields("user.SetSignInOptions").into_iter().flat_map(|all| all.fields).map(|one| one.name).collect()
    },
    read: |api, names| each(names, |_| read_options(api)),
    apply: |api, entry| api.call("user.SetSignInOptions", json!({ "options": entry.value })).map(drop),
    ..BASE
};

fn read_options(api: &Api) -> Result<Option<Live>> {
    let Some(reply) = api.find("user.GetSignInOptions", json!({}))? else { return Ok(None) };
    let mut live = Live::of(&reply["options"], &(SIGN_IN.keys)());
    live.value.entry("session_seconds").and_modify(|seconds| *seconds = number(seconds));
    Ok(Some(live))
}

pub static PROVIDERS: Kind = Kind {
    id: "provider",
    path: &["providers", "*"],
    endpoints: &["user.SetOidcProvider", "user.DeleteOidcProvider"],
    keys: || fields_of("user.SetOidcProvider", &["name"], &[]),
    unreadable: &["client_secret"],
    private: &["client_secret"],
    list: |api| api.names("user.ListOidcProviders", json!({}), "providers").map(simple),
    read: |api, names| Ok(among(names, &api.list("user.ListOidcProviders", json!({}), "providers")?, "name", provider)),
    check_change: |entry, _| match entry.live.as_ref().is_some_and(|live| !live.hidden.is_empty()) {
        true if entry.get("client_secret").is_null() => {
            mistake("this would erase the provider's secret. Set client_secret to \"secret:KEY\", or to \"\" for none")
        }
        _ => Ok(()),
    },
    apply: apply_provider,
    remove: Some(|api, entry| api.call("user.DeleteOidcProvider", json!({ "name": entry.name[0] })).map(drop)),
    ..BASE
};

fn provider(reply: &Value) -> Live {
    let hidden = if reply["has_secret"] == true { vec!["client_secret"] } else { vec![] };
    Live { hidden, ..Live::of(reply, &(PROVIDERS.keys)()) }
}

fn apply_provider(api: &Api, entry: &mut Entry) -> Result<()> {
    if api.is_rehearsal() {
        let issuer = entry.get("issuer").as_str().unwrap_or_default().to_string();
        crate::project::rehearsal::invent_issuer(api, issuer);
    }
    api.call("user.SetOidcProvider", entry.request("name")).map(drop)
}
