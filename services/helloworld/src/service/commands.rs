//! The endpoints of `helloworld`. An empty name is greeted too, and a stream ends as soon as its reader disconnects.
//! The limits declared on the fields are checked before a request gets here.

use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

/// This is a pure function of its request. It uses neither the node's clock nor its random numbers.
pub fn call(_: &NodeContext, req: CallRequest) -> Result<CallResponse> {
    Ok(CallResponse { message: greeting(req.language, &req.name) })
}

/// `send` waits until the reader can accept an item, and fails if the reader has disconnected.
pub async fn stream(cx: Cx, req: StreamRequest, mut out: Sink<StreamResponse>) -> Result<()> {
    let message = greeting(req.language, &req.name);
    let interval = Duration::from_millis(req.interval_ms.unsigned_abs());
    for n in 0..req.messages.max(1) {
        if n > 0 && !interval.is_zero() {
            cx.sleep(interval).await;
        }
        if out.send(StreamResponse { message: message.clone() }).await.is_err() {
            break;
        }
    }
    Ok(())
}

fn greeting(language: Language, name: &str) -> String {
    let hello = match language {
        Language::En => "Hello",
        Language::Ar => "مرحبا",
        Language::De => "Hallo",
        Language::Es => "Hola",
        Language::Fr => "Bonjour",
        Language::Hi => "नमस्ते",
        Language::It => "Ciao",
        Language::Ja => "こんにちは",
        Language::Pt => "Olá",
        Language::Ru => "Привет",
        Language::Tr => "Merhaba",
        Language::Zh => "你好",
    };
    format!("{hello} {name}")
}
