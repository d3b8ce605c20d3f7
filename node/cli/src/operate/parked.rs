//! `commons parked` lists, retries and drops parked messages. A message between services is *parked* when its receiver
//! refuses it and the sender has no handler for the refusal. Other systems call it a dead letter.

use super::{ask, show};
use crate::args::{Filter, Parked, ParkedVerb, Retried};
use actors::system::PAGE_MAX;
use actors::system::parked::{
    DropParkedRequest, ParkedMessage, ParkedRequest, ParkedResponse, RetryParkedRequest, UnparkedResponse,
};
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;

/// `commons parked …`.
pub async fn parked(target: &ConnectArgs, asked: Parked, format: Format) -> Result<(), Failure> {
    let client = target.connect().await?;
    match asked.verb {
        None => list(&client, asked.page.request(), format).await,
        Some(ParkedVerb::List(page)) => list(&client, page.request(), format).await,
        Some(ParkedVerb::Retry(Retried { ids, all, filter })) => {
            let ids = if all { every(&client, &filter).await? } else { ids };
            let mut told = UnparkedResponse::default();
            for some in ids.chunks(PAGE_MAX as usize) {
                add(&mut told, ask(&client, &RetryParkedRequest { ids: some.to_vec() }).await?);
            }
            show(format, &told, |told| said(told, "sent again; any that are refused will be parked again"))
        }
        Some(ParkedVerb::Drop { ids }) => {
            let mut told = UnparkedResponse::default();
            for some in ids.chunks(PAGE_MAX as usize) {
                add(&mut told, ask(&client, &DropParkedRequest { ids: some.to_vec() }).await?);
            }
            show(format, &told, |told| said(told, "dropped"))
        }
    }
}

async fn list(client: &Client, asked: ParkedRequest, format: Format) -> Result<(), Failure> {
    let told = ask(client, &asked).await?;
    show(format, &told, |told| page(&told.messages))?;
    if format == Format::Table && !told.cursor.is_empty() {
        output::remark(&format!("for the next page, add --cursor {}", told.cursor));
    }
    Ok(())
}

/// Collects all ids before any is retried, so that a message that is parked again is not retried twice.
async fn every(client: &Client, filter: &Filter) -> Result<Vec<String>, Failure> {
    let mut asked = ParkedRequest { limit: PAGE_MAX.into(), ..filter.request() };
    let mut ids = vec![];
    loop {
        let ParkedResponse { messages, cursor } = ask(client, &asked).await?;
        ids.extend(messages.into_iter().map(|message| message.id));
        if cursor.is_empty() {
            return Ok(ids);
        }
        asked.cursor = cursor;
    }
}

fn add(told: &mut UnparkedResponse, more: UnparkedResponse) {
    told.done.extend(more.done);
    told.gone.extend(more.gone);
}

fn said(told: &UnparkedResponse, done: &str) -> String {
    let gone = told.gone.iter().map(|id| format!("\n{id} is not parked: it was already retried or dropped"));
    format!("{} {done}{}", told.done.len(), gone.collect::<String>())
}

fn page(messages: &[ParkedMessage]) -> String {
    match messages {
        [] => "nothing is parked".into(),
        _ => messages.iter().map(entry).collect::<Vec<_>>().join("\n"),
    }
}

/// Formats a message on several lines. The id comes first, so that it is easy to copy.
fn entry(message: &ParkedMessage) -> String {
    let ParkedMessage { id, at, from, to, entity, account, undo, why, request, .. } = message;
    let word = |name: &str| why.0[name].as_str().unwrap_or_default().to_string();
    let kind = if *undo { "undo" } else { "message" };
    let lines = [
        format!("  at       {}", serde_json::to_value(at).unwrap_or_default().as_str().unwrap_or_default()),
        format!("  {kind:<7}  from {from} to {to} {entity:?}, account {account}"),
        format!("  refused  {} ({})", word("detail"), word("reason")),
        format!("  request  {}", if request.0.is_null() { "not shown".into() } else { request.0.to_string() }),
    ];
    format!("{}\n{}", output::bold(&output::one_line(id)), lines.map(|line| output::one_line(&line)).join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use wire::{Json, Rfc3339};

    #[test]
    fn a_message_is_printed_in_full_with_control_characters_escaped() {
        let message = ParkedMessage {
            id: "wallet.3.local.17.user.5.7".into(),
            at: Rfc3339(17_000_000_000),
            sent: Rfc3339(0),
            from: "user".into(),
            to: "wallet.Finish".into(),
            entity: "w\u{1b}[2J".into(),
            account: "local".into(),
            undo: false,
            why: Json(json!({"reason": "denied", "detail": "no\nsuch thing"})),
            request: Json(json!({"id": "w"})),
        };
        let text = page(&[message.clone(), ParkedMessage { undo: true, request: Json::default(), ..message }]);
        for part in [
            "wallet.3.local.17.user.5.7\n",
            "  at       1970-01-01T00:00:17Z\n",
            "  message  from user to wallet.Finish \"w\\u{1b}[2J\", account local\n",
            "  refused  no such thing (denied)\n",
            "  request  {\"id\":\"w\"}\n",
            "  undo     from user",
            "  request  not shown",
        ] {
            assert!(text.contains(part), "{part:?} in {text}");
        }
        assert_eq!(text.lines().count(), 10);
        assert_eq!(page(&[]), "nothing is parked");
    }

    #[test]
    fn messages_that_are_no_longer_parked_are_listed_by_id() {
        let told = UnparkedResponse { done: vec!["a".into()], gone: vec!["b".into(), "c".into()] };
        assert_eq!(
            said(&told, "dropped"),
            "1 dropped\nb is not parked: it was already retried or dropped\n\
             c is not parked: it was already retried or dropped"
        );
    }
}
