//! The `Search` and `Birthdays` endpoints. Neither has an index: both scan the address book page by page.

use super::birthday::BirthDate;
use super::commands::{BY_CREATED, CONTACT};
use super::phone;
use crate::api::*;
use jiff::{Timestamp, civil::Date, tz::Offset};
use sdk::prelude::*;
use service_support_common::inner;
use service_support_common::records::Dated;
use service_support_text::fold;

const BIRTHDAYS_MAX: usize = 1000;

pub fn by_words() -> Listing<SearchRequest, Dated<ContactInfo>> {
    Listing::of(&CONTACT, |_, row: Dated<ContactInfo>, req: &SearchRequest| {
        matches(&row.record, &req.query).then_some(row.record)
    })
    .by(&BY_CREATED)
}

fn matches(contact: &ContactInfo, query: &str) -> bool {
    let (query, name) = (fold(query), fold(&contact.name));
    let emails: Vec<String> = contact.emails.iter().map(|email| fold(&email.address)).collect();
    // Also match the name without apostrophes, so that `obrien` finds O'Brien.
    let joined = name.replace('\'', "");
    let is_found = |word: &str| {
        starts_a_word(&name, word) || starts_a_word(&joined, word) || emails.iter().any(|email| email.starts_with(word))
    };
    let is_number = !query.contains(char::is_alphabetic);
    (is_number && contact.phones.iter().any(|phone| phone::matches(&fold(&phone.number), &query)))
        || query.split_whitespace().all(is_found)
}

/// Returns whether a word of `name` starts with `prefix`. In Chinese, Japanese and Korean names, any character can
/// start a word.
fn starts_a_word(name: &str, prefix: &str) -> bool {
    name.match_indices(prefix).any(|(at, _)| prefix.starts_with(is_cjk) || !name[..at].ends_with(char::is_alphanumeric))
}

/// Returns whether `c` is a kana, a Han character or a Hangul syllable.
pub fn is_cjk(c: char) -> bool {
    matches!(c, '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' | '\u{20000}'..='\u{323af}')
}

pub async fn birthdays(cx: Cx, req: BirthdaysRequest) -> Result<BirthdaysResponse> {
    let mut request = BornRequest { now: cx.node_context().now(), days: req.days, ..BornRequest::default() };
    let mut birthdays = vec![];
    loop {
        let page = inner::call(&cx, request.clone()).await?;
        birthdays.extend(page.birthdays);
        birthdays.sort_by_key(|birthday| birthday.in_days);
        birthdays.truncate(BIRTHDAYS_MAX);
        if page.cursor.is_empty() {
            return Ok(BirthdaysResponse { birthdays });
        }
        request.cursor = page.cursor;
    }
}

pub fn by_birthday() -> Listing<BornRequest, Dated<ContactInfo>> {
    Listing::of(&CONTACT, |_, Dated { record, .. }, req: &BornRequest| {
        let in_days = days_until(&record.birthday, req.now).filter(|days| *days <= req.days)?;
        Some(Birthday { id: record.id, name: record.name, in_days })
    })
}

/// Returns the days until the next birthday, or `None` if the text is not a date.
fn days_until(birthday: &str, now: Time) -> Option<u32> {
    let born = BirthDate::parse(birthday)?;
    let today = Offset::UTC.to_datetime(Timestamp::from_nanosecond(now.0.into()).ok()?).date();
    let observed_in = |year| Date::new(year, born.month, born.day).or_else(|_| Date::new(year, 2, 28)).ok();
    let next = observed_in(today.year()).filter(|day| *day >= today).or_else(|| observed_in(today.year() + 1))?;
    (next - today).get_days().try_into().ok()
}
