//! Converts a server's status, whose JSON differs between versions and plugins.

use super::protocol::not_minecraft;
use crate::api::{PingResponse, PlayerSample};
use sdk::Result;
use serde_json::Value;

const SAMPLE_MAX: usize = 100;

pub fn parse(json: &[u8]) -> Result<PingResponse> {
    let status: Value = serde_json::from_str(&String::from_utf8_lossy(json)).unwrap_or_default();
    if ["version", "players", "description"].iter().all(|field| status[field].is_null()) {
        return Err(not_minecraft("its status cannot be read"));
    }
    let number = |value: &Value| value.as_i64().unwrap_or(0).clamp(i32::MIN.into(), i32::MAX.into()) as i32;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let player = |player: &Value| PlayerSample { uuid: text(&player["id"]), name: plain(&player["name"]) };
    let (players, version) = (&status["players"], &status["version"]);
    Ok(PingResponse {
        players: number(&players["online"]),
        max_players: number(&players["max"]),
        sample: players["sample"].as_array().into_iter().flatten().take(SAMPLE_MAX).map(player).collect(),
        protocol: number(&version["protocol"]),
        version: plain(&version["name"]),
        favicon: favicon(&text(&status["favicon"])).unwrap_or_default(),
        motd: plain(&status["description"]),
        ..PingResponse::default()
    })
}

/// Accepts only a PNG data URL, because callers embed the value in web pages. Servers before 1.13 insert line breaks
/// into it.
fn favicon(text: &str) -> Option<String> {
    let text = text.replace(['\r', '\n'], "");
    let data = text.strip_prefix("data:image/png;base64,")?;
    data.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte)).then_some(text)
}

/// Returns the text of a string or a chat component, without the formatting codes that `§` starts.
fn plain(component: &Value) -> String {
    let text = concatenate(component);
    let mut parts = text.split('§');
    let first = parts.next().unwrap_or_default().chars();
    first.chain(parts.flat_map(|part| part.chars().skip(1))).collect()
}

/// The depth is bounded, because the JSON parser refuses more than 128 levels.
fn concatenate(component: &Value) -> String {
    match component {
        Value::String(text) => text.clone(),
        Value::Array(parts) => parts.iter().map(concatenate).collect(),
        Value::Object(fields) => {
            let own = fields.get("text").or(fields.get("translate"));
            own.into_iter().chain(fields.get("extra")).map(concatenate).collect()
        }
        _ => String::new(),
    }
}
