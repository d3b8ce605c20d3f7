//! The naive Bayes classifier of a message's words. It uses Gary Robinson's estimates and combines them by Fisher's
//! method ("A Statistical Approach to the Spam Problem", 2003).

use super::mail::Mail;
use super::rules::Rule;
use crate::api::*;
use sdk::Result;
use service_support_common::{embedded, prose};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// Only this many of the most significant words are used.
const CLUES_MAX: usize = 150;
/// With fewer significant words, a model gives no verdict.
const CLUES_MIN: usize = 8;
/// The number of hash buckets for words. It limits the rows of an account's model, whatever the model is trained with.
const BUCKETS: u32 = 1 << 20;
/// The special word under which a model stores its total number of messages.
const ALL: &str = "";

static BUILT_IN: LazyLock<BTreeMap<&str, Counts>> = LazyLock::new(|| {
    let count = |text: &str| text.parse().expect("a count");
    let rows = embedded::rows(embedded::text(include_bytes!("../../data/spam.zst")));
    rows.map(|[word, spam, ham]| (word, Counts { spam: count(spam), ham: count(ham) })).collect()
});

impl Counts {
    pub(super) fn count(&mut self, is_spam: bool) {
        let side = if is_spam { &mut self.spam } else { &mut self.ham };
        *side = side.saturating_add(1);
    }
}

/// Returns the words of the subject and bodies. Other headers are ignored, because a model would learn the names of the
/// mail servers in its training data.
pub fn words(mail: &Mail) -> BTreeSet<String> {
    let mut words = BTreeSet::new();
    for word in mail.texts().into_iter().flat_map(prose::words) {
        if (3..=24).contains(&word.len())
            && word.contains(char::is_alphabetic)
            && words.insert(word)
            && words.len() == WORDS_MAX
        {
            break;
        }
    }
    words
}

/// Hashes words to row keys. The hash must never change.
pub fn buckets(words: &BTreeSet<String>) -> Vec<u32> {
    let bucket = |word| u32::from_le_bytes(*Sha256::digest(word).first_chunk().expect("32 bytes")) % BUCKETS;
    words.iter().map(bucket).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Scores words with the built-in model. The model was trained on old mail from other people, so its score alone never
/// reaches the spam threshold.
pub fn built_in(words: &BTreeSet<String>) -> Vec<Rule> {
    let seen: Vec<_> = words.iter().filter_map(|word| BUILT_IN.get(word.as_str()).cloned()).collect();
    let chance = chance(&BUILT_IN[ALL], &seen);
    vec![
        (chance >= 0.99, "BAYES_99", 4.5, "The wording is typical of spam (built-in model)"),
        ((0.8..0.99).contains(&chance), "BAYES_80", 2.5, "The wording resembles spam (built-in model)"),
        (chance <= 0.01, "BAYES_01", -1.5, "The wording is typical of wanted mail (built-in model)"),
    ]
}

/// Scores words with the account's own model.
pub fn trained(all: &Counts, seen: &[Counts]) -> Vec<Rule> {
    let chance = chance(all, seen);
    vec![
        (chance >= 0.99, "TRAINED_99", 5.0, "The wording is typical of your spam"),
        ((0.8..0.99).contains(&chance), "TRAINED_80", 3.0, "The wording resembles your spam"),
        (chance <= 0.01, "TRAINED_01", -3.0, "The wording is typical of your wanted mail"),
    ]
}

/// Returns a value near 1 for spam, near 0 for wanted mail, and 0.5 if the evidence is sparse or contradictory.
fn chance(all: &Counts, seen: &[Counts]) -> f64 {
    let estimate = |word: &Counts| {
        let (spam, ham) = (f64::from(word.spam) / f64::from(all.spam), f64::from(word.ham) / f64::from(all.ham));
        let times = f64::from(word.spam) + f64::from(word.ham);
        // The estimate for a rare word is pulled towards 0.5.
        (0.5 + times * spam / (spam + ham)) / (1.0 + times)
    };
    let mut clues: Vec<f64> = seen.iter().map(estimate).filter(|clue| (clue - 0.5).abs() >= 0.1).collect();
    clues.sort_by(|a, b| (b - 0.5).abs().total_cmp(&(a - 0.5).abs()));
    clues.truncate(CLUES_MAX);
    if clues.len() < CLUES_MIN {
        return 0.5;
    }
    let opposite: Vec<f64> = clues.iter().map(|clue| 1.0 - clue).collect();
    (1.0 + fisher(&clues) - fisher(&opposite)) / 2.0
}

/// Returns the probability that chance alone gives values this small. It is the tail of the chi-squared distribution
/// with two degrees of freedom per value.
fn fisher(values: &[f64]) -> f64 {
    let half = -values.iter().map(|value| value.ln()).sum::<f64>();
    let (mut term, mut sum) = ((-half).exp(), 0.0);
    for n in 1..=values.len() {
        sum += term;
        term *= half / n as f64;
    }
    sum.min(1.0)
}

/// Returns the text of a built-in model, trained on raw messages and their labels. `cargo xtask data spam` calls this.
pub fn model(messages: Vec<(String, bool)>) -> Result<String> {
    let mut seen = BTreeMap::<String, Counts>::new();
    for (email_body, is_spam) in messages {
        let mail = Mail::of(&ClassifyRequest { email_body, ..Default::default() }, wire::Rfc3339(0))?;
        words(&mail).into_iter().chain([ALL.into()]).for_each(|word| seen.entry(word).or_default().count(is_spam));
    }
    // Rare words carry little information, and could reveal the content of single messages.
    seen.retain(|_, counts| counts.spam + counts.ham >= 5);
    Ok(seen.iter().map(|(word, Counts { spam, ham })| format!("{word}\t{spam}\t{ham}\n")).collect())
}
