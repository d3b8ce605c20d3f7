//! The sender addresses that the operator has given to accounts.

use super::address;
use super::class::Class;
use crate::api::*;
use sdk::prelude::*;
use sdk::settings::Setting;

pub static SENDERS: Setting = Setting::text(
    "email.senders",
    "The sender addresses of accounts, as a list of `ACCOUNT=ADDRESS`. An account's first is its default, and \
     `ACCOUNT:CLASS=ADDRESS` sets the default for `sign_in`, `transactional` or `subscribed` mail.",
)
.validated(|list| entries(list).try_for_each(|entry| Entry::parse(entry).map(drop)));

fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(|c: char| c == ',' || c.is_whitespace()).filter(|entry| !entry.is_empty())
}

struct Entry {
    class: Option<Class>,
    address: String,
}

impl Entry {
    fn parse(entry: &str) -> Result<Entry, String> {
        let invalid = |why: &str| format!("{entry:.100}: {why}");
        let (owner, address) = entry.split_once('=').ok_or_else(|| invalid("expected ACCOUNT=ADDRESS"))?;
        let (account, class) = owner.split_once(':').map_or((owner, None), |(account, class)| (account, Some(class)));
        if account.is_empty() || !account.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-')) {
            return Err(invalid("an account's name has only lower-case letters, digits and hyphens"));
        }
        let unknown = || invalid("the class must be sign_in, transactional or subscribed");
        let class = class.map(|name| Class::parse(name).ok_or_else(unknown)).transpose()?;
        let address = address::sendable(address).map_err(|why| invalid(&format!("the address {why}")))?;
        Ok(Entry { class, address })
    }
}

/// The name and the address in a mail's `From`.
pub struct Sender {
    pub name: String,
    pub address: String,
}

/// The addresses from which the calling account may send.
pub struct Senders {
    own: Vec<Entry>,
    /// The address that all accounts share. The outbox may have none.
    shared: String,
}

impl Senders {
    pub fn load(cx: &Cx, shared: &str) -> Result<Senders> {
        let list = cx.settings().get(&SENDERS)?.unwrap_or_default();
        let account = cx.account();
        let own = entries(&list).filter(|entry| entry.split([':', '=']).next() == Some(&*account));
        Ok(Senders { own: own.filter_map(|entry| Entry::parse(entry).ok()).collect(), shared: shared.into() })
    }

    pub fn has_own(&self) -> bool {
        !self.own.is_empty()
    }

    /// Returns the sender of a mail. Unless `from` has one of these addresses, all of it is the name.
    pub fn choose(&self, from: &str, class: Class) -> Sender {
        self.find(from).unwrap_or_else(|| {
            let first = |class| self.own.iter().find(|entry| entry.class == class);
            let address = first(Some(class)).or_else(|| first(None)).map_or(&self.shared, |entry| &entry.address);
            Sender { name: from.into(), address: address.clone() }
        })
    }

    /// Refuses any other address in `from`. An account without addresses of its own gets a warning instead, because
    /// releases up to 0.1.3 took any text as the name.
    pub fn check(&self, from: &str) -> Result<Option<String>> {
        if address::recipient(from).is_err() || self.find(from).is_some() {
            return Ok(None);
        }
        let why = "from: the setting email.senders does not give this address to the account";
        match self.own.is_empty() {
            true => Ok(Some(format!("{why}, so it is sent as a part of the name"))),
            false => Err(SENDER_NOT_ALLOWED.because(why)),
        }
    }

    fn find(&self, from: &str) -> Option<Sender> {
        let mailbox = address::recipient(from).ok()?;
        let (name, wanted) = address::split(&mailbox);
        let mut allowed = self.own.iter().map(|entry| &entry.address).chain([&self.shared]);
        let address = allowed.find(|address| address.eq_ignore_ascii_case(wanted))?;
        Some(Sender { name: name.into(), address: address.clone() })
    }
}
