//! Tests the declarations and the stored form of settings.

use super::*;
use crate::accounts::settings::{ReadSettingsRequest, WriteSettingRequest};
use sdk::Sandbox;

#[test]
fn values_are_encrypted_and_sent_only_when_they_have_changed() {
    let sandbox = Sandbox::new(crate::accounts::service());
    let write = |value: Option<&str>| {
        sandbox.call(WriteSettingRequest { key: "ai.key".into(), value: value.map(String::from) }).unwrap()
    };
    let read = |revision| sandbox.call(ReadSettingsRequest { revision }).unwrap();
    write(Some("sk-private"));
    assert!(!sandbox.dump().concat().contains(&sdk::hex(b"sk-private")));
    let first = read(None);
    assert_eq!(first.settings.unwrap()[0].value, "sk-private");
    assert_eq!(read(Some(first.revision)).settings, None);
    write(None);
    assert_eq!(read(Some(first.revision)).settings, Some(vec![]));
}

#[test]
fn a_value_typed_as_part_of_the_key_is_not_printed() {
    assert_eq!(printable_key(" ai.key=sk-private"), "ai.key");
}

#[test]
fn settings_that_look_like_credentials_are_secret() {
    for (key, declared) in declared(&services::all()) {
        let last = key.rsplit(['.', '_']).next().unwrap();
        let is_credential = ["key", "apikey", "token", "secret", "password", "bearer"].contains(&last);
        assert!(declared.setting.is_secret || !is_credential, "{key} is not secret");
        assert!(declared.setting.description.ends_with('.'), "the description of {key} is not a sentence");
    }
}
