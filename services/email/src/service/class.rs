//! The classes of mail. Each has an allowance of its own, so that an announcement cannot hold up a receipt, and neither
//! can hold up a password reset.

use crate::api::SendRequest;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use sdk::{Cx, Result};
use service_support_delivery::Attempts;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

static PER_HOUR: Setting = Setting::number(
    "email.per_hour",
    "The most recipients to which one account may send transactional mail in an hour.",
)
.default("100");
pub static SIGN_IN_PER_HOUR: Setting = Setting::number(
    "email.sign_in_per_hour",
    "The most mails that `user` and `otp` may send for one account in an hour. The default is the value of \
     `email.per_hour`.",
);
static SUBSCRIBED_PER_HOUR: Setting = Setting::number(
    "email.subscribed_per_hour",
    "The most mails with an `unsubscribe_url` that one account may send in an hour. Without it, they count towards \
     `email.per_hour` if that is set, and otherwise have their own 100.",
);

static TRANSACTIONAL: Allowance = Allowance::per(HOUR, "email", &PER_HOUR);
static SIGN_IN: Allowance = Allowance::per(HOUR, "email", &SIGN_IN_PER_HOUR).or(&PER_HOUR);
static SUBSCRIBED: Allowance = Allowance::per(HOUR, "email", &SUBSCRIBED_PER_HOUR).or(&PER_HOUR);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// A code or a link from `user` or `otp`.
    SignIn,
    Transactional,
    /// A mail from which its recipient can unsubscribe.
    Subscribed,
}

impl Class {
    /// Returns the class of a mail. Only sign-in mail is tried once, so the class need not be stored.
    pub fn of(mail: &SendRequest, attempts: Attempts) -> Class {
        match attempts {
            Attempts::One => Class::SignIn,
            Attempts::Several if mail.unsubscribe_url.is_empty() => Class::Transactional,
            Attempts::Several => Class::Subscribed,
        }
    }

    pub fn parse(name: &str) -> Option<Class> {
        match name {
            "sign_in" => Some(Class::SignIn),
            "transactional" => Some(Class::Transactional),
            "subscribed" => Some(Class::Subscribed),
            _ => None,
        }
    }

    /// Counts recipients. An operator's `email.per_hour` has always limited all of `email.Send`, so it also covers
    /// subscribed mail until that has a limit of its own.
    pub async fn spend(self, cx: &Cx, recipients: u64) -> Result<()> {
        let is_shared = self == Class::Subscribed && is_set(cx, &PER_HOUR)? && !is_set(cx, &SUBSCRIBED_PER_HOUR)?;
        let allowance = if is_shared { &TRANSACTIONAL } else { self.allowance() };
        allowance.spend(cx, recipients).await
    }

    pub fn allowance(self) -> &'static Allowance {
        match self {
            Class::SignIn => &SIGN_IN,
            Class::Transactional => &TRANSACTIONAL,
            Class::Subscribed => &SUBSCRIBED,
        }
    }
}

pub fn is_set(cx: &Cx, setting: &'static Setting) -> Result<bool> {
    Ok(cx.settings().configured(setting)?.is_some())
}
