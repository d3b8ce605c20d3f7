//! The optional check of outgoing mail for spam.
//!
//! The `spam` service is tuned for a personal inbox, where most commercial wording and HTML is unwanted. Receipts,
//! invoices and password resets have both, so those rules count here only if the mail also uses the vocabulary of scams.

use crate::api::*;
use sdk::prelude::*;
use sdk::settings::Setting;
use service_support_common::prose;
use wire::error::reasons::DEADLINE;

pub static SPAM_CHECK: Setting = Setting::flag(
    "email.spam_check",
    "Whether `email.Send` refuses mail that looks like spam. In a cluster that was upgraded from 0.1.1 or earlier, the \
     default is `true`.",
)
.default("false")
.upgraded_default("true");

/// Spam that reaches this score without the [`COMMERCIAL_RULES`] is refused. The unit is a tenth of a point.
const THRESHOLD: i64 = 50;
/// The rules of `spam` that ordinary transactional mail also matches.
const COMMERCIAL_RULES: &[&str] = &[
    "BAYES_99",
    "BAYES_80",
    "MONEY_URGENCY",
    "SUBJ_ALL_CAPS",
    "HTML_ONLY",
    "HTML_IMAGE_HEAVY",
    "HTML_HIDDEN",
    "LINK_SHORTENED",
];
const SCAM_TERMS: &str = "100 free,100 guaranteed,act now,barrister,be your own boss,cash bonus,cash prize,casino,cialis,\
    claim your prize,dear friend,double your,earn money,enlargement,extra income,financial freedom,free money,get rich,\
    guaranteed income,hot singles,inheritance,jackpot,lose weight,lottery,make money,million dollars,miracle,next of kin,\
    no credit check,no prescription,not spam,risk free,urgent response,viagra,winner,work from home,you have been selected,\
    you have won";
/// The number of scam terms that make a mail suspicious. A single term can occur in a legitimate mail, such as a
/// pharmacy's receipt or the result of an auction.
const SCAM_TERMS_MIN: usize = 2;

pub async fn refuse_spam(cx: &Cx, mail: &SendRequest) -> Result<()> {
    if !cx.settings().flag(&SPAM_CHECK)? {
        return Ok(());
    }
    let request = service_spam::ClassifyRequest {
        to: mail.to.clone(),
        from: mail.from.clone(),
        subject: mail.subject.clone(),
        text_body: mail.text_body.clone(),
        html_body: mail.html_body.clone(),
        ..Default::default()
    };
    let failed = |error: Error| {
        // The caller's own timeout is not a failure of the spam service.
        let reason = if error.is(&DEADLINE) { DEADLINE } else { SPAM_CHECK_FAILED };
        reason.refuse(format!("the spam check failed: {}", error.detail))
    };
    let verdict = cx.call(request.clone()).await.map_err(failed)?;
    if !verdict.is_spam {
        return Ok(());
    }
    if score_without_commercial_rules(&verdict.details) < THRESHOLD
        && cx.compute(move || scam_terms(&request)).await.map_err(failed)? < SCAM_TERMS_MIN
    {
        return Ok(());
    }
    Err(SPAM.because(format!("Error validating email: it looks like spam ({})", verdict.details.join("; "))))
}

/// Adds up the points of all but the commercial rules, in tenths. Each detail has the form `NAME, description, points`.
fn score_without_commercial_rules(details: &[String]) -> i64 {
    let points = |detail: &String| {
        // tidy: text because these are the rules that `spam.Classify` lists, and not errors
        let (name, points) = (detail.split(", ").next()?, detail.rsplit(", ").next()?.parse::<f64>().ok()?);
        (!COMMERCIAL_RULES.contains(&name)).then(|| (points * 10.0).round() as i64)
    };
    details.iter().filter_map(points).sum()
}

fn scam_terms(mail: &service_spam::ClassifyRequest) -> usize {
    let html = prose::of_html(&mail.html_body);
    let words = [mail.subject.as_str(), &mail.text_body, &html].into_iter().flat_map(prose::words);
    let words = words.fold(String::from(" "), |all, word| all + &word + " ");
    SCAM_TERMS.split(',').filter(|term| words.contains(&format!(" {term} "))).count()
}
