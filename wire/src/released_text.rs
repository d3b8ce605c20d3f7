//! The only code of this crate that reads an error's text.
//!
//! Nodes of release 0.1.3 send and store structured data as JSON after the message, because the released [`Error`] has
//! no field for it. The words of the message play no part.

use crate::Error;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The ASCII record separator. JSON escapes it, so the last one in a text starts the attachment.
const SEPARATOR: char = '\u{1e}';

/// Appends an attachment to the error's message.
pub(crate) fn append(error: &mut Error, attachment: &impl Serialize) {
    error.detail.push(SEPARATOR);
    error.detail.push_str(&serde_json::to_string(attachment).expect("numbers and strings are valid JSON"));
}

/// Removes the error's attachment and returns it, if there is one.
pub(crate) fn take<T: DeserializeOwned>(error: &mut Error) -> Option<T> {
    let (message, json) = error.detail.rsplit_once(SEPARATOR)?;
    let attachment = serde_json::from_str(json).ok()?;
    error.detail.truncate(message.len());
    Some(attachment)
}
