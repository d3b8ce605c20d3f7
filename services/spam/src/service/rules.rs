//! The built-in rules, in the order in which they are reported. The first three use the wording of SpamAssassin, which
//! M3O's service called.

use super::mail::Mail;
use super::markup::{Markup, same_site};
use sdk::Time;
use service_support_common::prose;

/// A rule that matched.
pub struct Hit {
    pub name: &'static str,
    pub description: &'static str,
    pub points: f64,
}

/// A rule's result: whether it matched, its name, its points and its description.
pub type Rule = (bool, &'static str, f64, &'static str);

/// The rule which shows that the From header cannot be trusted.
pub const AUTH_FAILED: &str = "AUTH_FAILED";
/// The rules that indicate deceit rather than bulk mail.
pub const DECEIT: &[&str] = &["FROM_NAME_SPOOF", AUTH_FAILED, "LINK_MISMATCH", "LINK_TO_IP", "HTML_ACTIVE"];
/// The standard test string for spam filters.
pub const GTUBE: &str = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X";

const SHORTENERS: &[&str] = &["bit.ly", "cutt.ly", "goo.gl", "is.gd", "ow.ly", "rb.gy", "t.co", "tinyurl.com"];
const EXECUTABLE: &[&str] = &["bat", "cmd", "com", "exe", "hta", "jar", "js", "lnk", "msi", "pif", "ps1", "scr", "vbs"];
const PHRASES: &str = "100 free,act now,apply now,call now,cash bonus,claim your,click here,double your,earn money,extra income,\
    final notice,financial freedom,free gift,get paid,limited time,lowest price,make money,million dollars,money back,next of kin,\
    no credit check,no obligation,offer expires,order now,risk free,urgent response,verify your account,wire transfer,you have won";

pub fn check(mail: &Mail, now: Time) -> Vec<Hit> {
    hits([headers(mail, now), sender(mail), markup(mail), content(mail)].concat())
}

pub fn hits(rules: Vec<Rule>) -> Vec<Hit> {
    rules
        .into_iter()
        .filter_map(|(applies, name, points, description)| applies.then_some(Hit { name, description, points }))
        .collect()
}

fn headers(Mail { head, .. }: &Mail, now: Time) -> Vec<Rule> {
    let lacks = |name: &'static str| head.header(name).is_none();
    let subject = head.subject().unwrap_or_default().trim();
    let shouts = subject.matches(char::is_uppercase).count() >= 8 && !subject.contains(char::is_lowercase);
    // Use the arrival time if it is known, so that a message does not become spam while it sits in a folder.
    let arrived = head.received_all().find_map(|relay| relay.date.filter(|date| date.is_valid()));
    let arrived = arrived.map_or(now.0 / 1_000_000_000, |date| date.to_timestamp());
    let is_timely =
        head.date().is_some_and(|date| date.is_valid() && date.to_timestamp().abs_diff(arrived) <= 96 * 3600);
    let recipients = head.all_to().chain(head.all_cc()).flat_map(|list| list.iter()).count();
    vec![
        (lacks("Received"), "NO_RELAYS", -0.0, "Informational: message was not relayed via SMTP"),
        (lacks("Received"), "NO_RECEIVED", -0.0, "Informational: message has no Received headers"),
        (lacks("Message-ID"), "MISSING_MID", 0.1, "Missing Message-Id: header"),
        (lacks("Date"), "MISSING_DATE", 1.4, "Missing Date: header"),
        (lacks("Subject"), "MISSING_SUBJECT", 1.8, "Missing Subject: header"),
        (!lacks("Subject") && subject.is_empty(), "EMPTY_SUBJECT", 0.5, "Subject is empty"),
        (shouts, "SUBJ_ALL_CAPS", 1.5, "Subject is all capitals"),
        (!lacks("Date") && !is_timely, "DATE_OFF", 2.0, "Date is not within 96 hours of arrival"),
        (recipients >= 10, "MANY_RECIPIENTS", 0.8, "Ten or more recipients"),
    ]
}

fn sender(mail: &Mail) -> Vec<Rule> {
    let (head, from) = (&mail.head, mail.sender());
    let (user, domain) = from.rsplit_once('@').unwrap_or_default();
    let reply_to = head.reply_to().and_then(|to| to.first()?.address()?.rsplit_once('@'));
    let diverts = reply_to.is_some_and(|(_, other)| !same_site(domain, &other.to_ascii_lowercase()));
    let name = head.from().and_then(|from| from.first()?.name()).unwrap_or_default().to_ascii_lowercase();
    let is_address = |word: &str| word.split_once('@').is_some_and(|(_, domain)| domain.contains('.'));
    let poses = name.split([' ', '<', '>', '(', ')', '"', '\'']).any(|word| is_address(word) && word != from);
    // Only failures count, because a sender can write "pass" into this header.
    let mut results = head.headers_raw().filter(|(name, _)| name.eq_ignore_ascii_case("Authentication-Results"));
    let results = results.next().unwrap_or_default().1.to_ascii_lowercase();
    let failed = ["spf=fail", "dkim=fail", "dmarc=fail"].iter().any(|result| results.contains(result));
    vec![
        (diverts, "REPLY_TO_DIFFERS", 0.9, "Reply-To and From have different domains"),
        (poses, "FROM_NAME_SPOOF", 1.5, "The name in From holds another address"),
        (is_gibberish(user), "FROM_GIBBERISH", 1.0, "The sender's address looks random"),
        (failed, AUTH_FAILED, 2.0, "The receiving server noted a failure of SPF or DKIM or DMARC"),
    ]
}

/// Returns whether a name has seven consonants in a row, or alternates letters and digits.
fn is_gibberish(user: &str) -> bool {
    let turns = user.as_bytes().windows(2).filter(|pair| pair[0].is_ascii_digit() && pair[1].is_ascii_alphabetic());
    turns.count() >= 3
        || user.split(|sign: char| !sign.is_ascii_alphabetic() || "aeiouy".contains(sign)).any(|run| run.len() >= 7)
}

fn markup(mail: &Mail) -> Vec<Rule> {
    let found = Markup::of(mail);
    let is_only_html = !mail.html.is_empty() && mail.plain.trim().is_empty();
    let text_bytes: usize = mail.html_text.split_whitespace().map(str::len).sum();
    let is_address =
        |host: &String| host.starts_with('[') || host.bytes().all(|sign| sign.is_ascii_digit() || sign == b'.');
    let is_shortened = found.hosts.iter().any(|host| SHORTENERS.contains(&host.as_str()));
    vec![
        (is_only_html, "HTML_ONLY", if text_bytes < 100 { 1.1 } else { 0.1 }, "HTML without plain text"),
        (text_bytes < found.images * 100, "HTML_IMAGE_HEAVY", 1.0, "Little text for its images"),
        (found.misleads, "LINK_MISMATCH", 1.8, "A link shows one site and leads to another"),
        (found.hosts.iter().any(is_address), "LINK_TO_IP", 2.0, "A link leads to an IP address"),
        (is_shortened, "LINK_SHORTENED", 0.6, "A link leads to a URL shortener"),
        (found.hides, "HTML_HIDDEN", 1.5, "Part of the HTML is hidden"),
        (found.is_active, "HTML_ACTIVE", 1.2, "HTML has a script or a form"),
    ]
}

fn content(mail: &Mail) -> Vec<Rule> {
    let words = mail.texts().into_iter().flat_map(prose::words).fold(String::from(" "), |all, word| all + &word + " ");
    let phrases = PHRASES.split(',').filter(|phrase| words.contains(&format!(" {phrase} "))).count();
    let runs = |file: &String| file.rsplit_once('.').is_some_and(|(_, ending)| EXECUTABLE.contains(&ending.trim()));
    vec![
        (mail.is_disguised, "BASE64_TEXT", 1.0, "Plain text is disguised as base64"),
        (phrases > 0, "MONEY_URGENCY", (phrases * 8).min(30) as f64 / 10.0, "Phrases of money and urgency"),
        (mail.files.iter().any(runs), "EXECUTABLE", 3.0, "An attachment is a program"),
        (mail.is_cut, "HEADERS_TOO_LONG", 5.0, "Headers are too long to be read"),
        (mail.is_too_deep, "MIME_TOO_DEEP", 5.0, "Parts are nested too deep to be read"),
        (mail.texts().iter().any(|text| text.contains(GTUBE)), "GTUBE", 1000.0, "The test string for spam filters"),
    ]
}
