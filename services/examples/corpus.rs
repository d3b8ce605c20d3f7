//! Trains the `spam` model, and measures the accuracy of `spam` and `sentiment` on texts that they were not trained on.
//! `cargo xtask data spam sentiment` fetches the corpora and runs this program. Its figures go into the docs of
//! `Classify` and `Analyze`.

use sdk::Sandbox;
use services::{sentiment, spam};
use std::fs;
use std::path::Path;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The folders of the SpamAssassin public corpus. "Ham" is legitimate mail, and "hard ham" is mostly commercial
/// newsletters.
const FOLDERS: [&str; 5] = ["spam-1", "spam-2", "easy-ham-1", "easy-ham-2", "hard-ham-1"];

fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["train", mails, model] => train(mails.as_ref(), model),
        ["spam", mails] => score_spam(mails.as_ref()),
        ["sentiment", reviews] => score_sentiment(reviews),
        _ => Err("corpus train MAILS MODEL | spam MAILS | sentiment REVIEWS.csv".into()),
    }
}

/// Returns a folder's mails as a training set and a test set. Every fifth mail goes into the test set.
fn mails(folder: &Path) -> Result<[Vec<String>; 2]> {
    let mut files = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|ending| ending == "txt"));
    files.sort();
    let mut both = [vec![], vec![]];
    for (at, file) in files.iter().enumerate() {
        both[usize::from(at % 5 == 0)].push(String::from_utf8_lossy(&fs::read(file)?).into());
    }
    Ok(both)
}

fn train(corpus: &Path, model: &str) -> Result<()> {
    let mut all = vec![];
    for folder in FOLDERS {
        let [training, _] = mails(&corpus.join(folder))?;
        all.extend(training.into_iter().map(|mail| (mail, folder.starts_with("spam"))));
    }
    Ok(fs::write(model, zstd::encode_all(spam::model(all)?.as_bytes(), 19)?)?)
}

fn score_spam(corpus: &Path) -> Result<()> {
    let sandbox = Sandbox::new(spam::service());
    let score = |email_body| Ok(sandbox.call(spam::ClassifyRequest { email_body, ..Default::default() })?.score);
    for folder in FOLDERS {
        let [_, held_out] = mails(&corpus.join(folder))?;
        let scores = held_out.into_iter().map(score).collect::<Result<Vec<f64>>>()?;
        let reach = |threshold| scores.iter().filter(|score| **score >= threshold).count();
        println!("{folder}: of {} held out, {} reach 5 points and {} reach 4", scores.len(), reach(5.0), reach(4.0));
    }
    Ok(())
}

/// Records are `"1","text"` or `"-1","text"` and end in CRLF; lines within a text end in LF.
fn score_sentiment(file: &str) -> Result<()> {
    let (sandbox, reviews) = (Sandbox::new(sentiment::service()), fs::read_to_string(file)?);
    let (mut all, mut positive, mut right) = (0, 0, 0);
    for record in reviews.split_terminator("\r\n") {
        let (label, text) = record.trim_end_matches('"').split_once("\",\"").ok_or("a record without a label")?;
        let found =
            sandbox.call(sentiment::AnalyzeRequest { text: text.replace("\"\"", "\""), ..Default::default() })?;
        let is_positive = label.ends_with("\"1");
        all += 1;
        positive += u32::from(is_positive);
        right += u32::from(is_positive == (found.score == 1.0));
    }
    println!("{file}: {right} of {all} reviews were classified correctly ({positive} are labelled positive)");
    Ok(())
}
