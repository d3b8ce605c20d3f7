//! Email as a channel of the outbox.

use super::address;
use crate::api::*;
use service_support_delivery::Channel;
use std::time::Duration;

#[derive(Clone, Debug, Default)]
pub struct Email;

impl Channel for Email {
    const SERVICE: &'static str = "email";
    const KEPT: Duration = Duration::from_secs(30 * 86_400);
    type Message = SendRequest;

    fn is_bulk(mail: &SendRequest) -> bool {
        !mail.unsubscribe_url.is_empty()
    }

    fn recipients(mail: &SendRequest) -> Vec<String> {
        recipients(mail).map(String::from).collect()
    }
}

/// Returns the addresses of a validated mail's recipients, without their names.
pub fn recipients(mail: &SendRequest) -> impl Iterator<Item = &str> {
    std::iter::once(&mail.to).chain(&mail.cc).chain(&mail.bcc).map(|mailbox| address::split(mailbox).1)
}
