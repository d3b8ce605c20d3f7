//! `Stream`, which passes on the server-sent events of a chat completion.

use super::chat::{Prompt, Said};
use super::provider::{self, EXPLAINED, NAME};
use crate::api::*;
use futures::future::{Either, select};
use sdk::fetch::{NO_ANSWER, Streamed};
use sdk::prelude::*;
use sdk::provider::{PROVIDER_FAILED, from_json};
use serde::de::IgnoredAny;
use serde_json::json;
use std::pin::pin;
use std::time::Duration;
use wire::Outcome;

const IDLE_MAX: Duration = Duration::from_secs(30);

#[derive(Deserialize)]
struct Chunk {
    choices: Option<Vec<Choice>>,
    usage: Option<Usage>,
    error: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct Choice {
    delta: Option<Said>,
    finish_reason: Option<String>,
}

pub async fn stream(cx: Cx, req: StreamRequest, mut out: Sink<StreamResponse>) -> Result<()> {
    let StreamRequest { prompt, model, messages, max_tokens, temperature } = req;
    let mut prompt =
        Prompt::new(&cx, ChatRequest { prompt, model, messages, max_tokens, temperature, ..Default::default() })?;
    prompt.body["stream"] = true.into();
    prompt.body["stream_options"] = json!({"include_usage": true});
    let Ok(response) = out.unless_closed(prompt.request(&cx)?.accept(EXPLAINED).stream(&cx)).await else {
        return Ok(());
    };
    let response = response?;
    if !response.head.is_success() {
        return provider::fault("chat", &response.read().await?);
    }
    out.live();
    let mut whole = StreamResponse::default();
    let relayed = relay(&cx, response, &mut out, &mut whole).await;
    // An interrupted or abandoned stream reports no usage, so its pieces are counted instead. Servers send about one
    // token in each piece.
    provider::settle(&cx, prompt.tokens, whole.usage.as_ref(), whole.words.len() as u64).await;
    relayed.map_err(|error| error.with_outcome(Outcome::Unknown))?;
    // Ignore a failure to send, because the reader may have disconnected.
    let _ = out.send(whole).await;
    Ok(())
}

/// Sends each piece and collects it in `whole`, until the reply is complete or the reader is gone.
async fn relay(cx: &Cx, response: Streamed, out: &mut Sink<StreamResponse>, whole: &mut StreamResponse) -> Result<()> {
    let mut events = Events { response, buffer: vec![], start: 0 };
    loop {
        let Ok(data) = out.unless_closed(events.next(cx)).await else { return Ok(()) };
        let chunk: Chunk = match data? {
            Some(data) if data == b"[DONE]" => return Ok(()),
            Some(data) => from_json(NAME, &data)?,
            None if whole.finish_reason.is_empty() => {
                return Err(PROVIDER_FAILED.refuse("the model server's stream ended before the reply was complete"));
            }
            None => return Ok(()),
        };
        if chunk.error.is_some() {
            return Err(PROVIDER_FAILED.refuse("the model server reported an error during the reply"));
        }
        whole.usage = chunk.usage.or(whole.usage.take());
        let Some(Choice { delta, finish_reason }) = chunk.choices.into_iter().flatten().next() else { continue };
        if let Some(reason) = finish_reason {
            whole.finish_reason = reason;
        }
        let piece = delta.unwrap_or_default().text();
        if !piece.is_empty() {
            whole.words.push(piece.clone());
            if out.send(StreamResponse::default().words(vec![piece]).partial(true)).await.is_err() {
                return Ok(());
            }
        }
    }
}

/// Reads the `data:` lines of a response. In this API each of them is a whole event.
pub struct Events {
    pub response: Streamed,
    pub buffer: Vec<u8>,
    /// Where the unread part of the buffer starts.
    pub start: usize,
}

impl Events {
    pub async fn next(&mut self, cx: &Cx) -> Result<Option<Vec<u8>>> {
        loop {
            while let Some(length) = self.buffer[self.start..].iter().position(|byte| *byte == b'\n') {
                let line = &self.buffer[self.start..][..length];
                self.start += length + 1;
                if let Some(data) = line.strip_prefix(b"data:").map(<[u8]>::trim_ascii).filter(|data| !data.is_empty())
                {
                    return Ok(Some(data.to_vec()));
                }
            }
            self.buffer.drain(..std::mem::take(&mut self.start));
            let piece = match select(pin!(self.response.next_piece()), pin!(cx.sleep(IDLE_MAX))).await {
                Either::Left((piece, _)) => piece?,
                Either::Right(_) => return Err(NO_ANSWER.refuse("the model server has sent nothing for 30 seconds")),
            };
            let Some(piece) = piece else { return Ok(None) };
            self.buffer.extend_from_slice(&piece);
        }
    }
}
