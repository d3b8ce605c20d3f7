//! Which records match a query, and how well: postings read term by term, words scored by BM25.

use super::api::TOO_BROAD;
use super::commands::{LENGTHS, POSTINGS, Posting};
use super::query::{Likeness, Query, Test};
use super::terms::FieldId;
use sdk::{Read, Result, View};
use service_support_query::sort_key::{Direction, SortKey, Span};
use service_support_query::syntax::Expr;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Postings that one search may read; fewer in tests, so that one reaches it.
const READS_MAX: usize = if cfg!(test) { 20_000 } else { 1_000_000 };
/// What it counts for to look a word up.
const SEEK_READS: usize = 5;
const POSITIONS_A_READ: usize = 16;
const EXPANSION_MAX: usize = 1000;
const POSTINGS_AT_ONCE: usize = 256;
/// BM25's two constants, as Lucene has them.
const K1: f64 = 1.2;
const B: f64 = 0.75;

/// By the records' ids.
pub type Scores = BTreeMap<String, f64>;

pub struct Matcher<'a> {
    view: &'a View<'a>,
    reads: usize,
    /// The terms of the words that were looked for.
    pub sought: BTreeSet<SortKey>,
}

/// A word in a record.
struct Occurrence {
    id: String,
    score: f64,
    positions: Vec<u32>,
}

impl<'a> Matcher<'a> {
    pub fn new(view: &'a View<'a>) -> Matcher<'a> {
        Matcher { view, reads: 0, sought: BTreeSet::new() }
    }

    pub fn matches(&mut self, query: &Query) -> Result<Scores> {
        match query {
            Expr::All(parts) => self.all(parts),
            Expr::Not(_) => self.all(std::slice::from_ref(query)),
            Expr::Any(parts) => parts.iter().try_fold(Scores::new(), |sum, part| Ok(added(sum, self.matches(part)?))),
            Expr::Is((field, test)) => self.test(*field, test),
        }
    }

    /// Negations come last and only take away: all records are read only if there is nothing else to take from.
    fn all(&mut self, parts: &[Query]) -> Result<Scores> {
        let mut wanted = parts.iter().filter(|part| !matches!(part, Expr::Not(_)));
        let mut scores = match wanted.next() {
            Some(first) => self.matches(first)?,
            None => self.having([Span::under(FieldId::ROOT.object())])?,
        };
        while let Some(part) = wanted.next().filter(|_| !scores.is_empty()) {
            let more = self.matches(part)?;
            scores.retain(|id, score| more.get(id).map(|more| *score += more).is_some());
        }
        let sought = std::mem::take(&mut self.sought);
        for part in parts {
            if let Expr::Not(unwanted) = part {
                let unwanted = self.matches(unwanted)?;
                scores.retain(|id, _| !unwanted.contains_key(id));
            }
        }
        self.sought = sought;
        Ok(scores)
    }

    fn test(&mut self, field: FieldId, test: &Test) -> Result<Scores> {
        let scores = |found: Vec<Occurrence>| found.into_iter().map(|found| (found.id, found.score)).collect();
        match test {
            Test::Exists => self.having([Span::values().within(&field.values()), Span::under(field.object())]),
            Test::Within(span) => self.having([span.within(&field.values())]),
            Test::Word(word) => self.word(field, word).map(scores),
            Test::Phrase(words) => self.phrase(field, words).map(scores),
            Test::Like(likeness) => self.like(field, likeness),
        }
    }

    fn having(&mut self, spans: impl IntoIterator<Item = Span>) -> Result<Scores> {
        let mut found = vec![];
        for span in spans {
            self.postings(span, &mut |_, id, _| found.push((id.to_string(), 1.0)))?;
        }
        Ok(found.into_iter().collect())
    }

    /// In the order of the ids.
    fn word(&mut self, field: FieldId, word: &str) -> Result<Vec<Occurrence>> {
        let mut found = vec![];
        self.postings(Span::under(field.word(word)), &mut |_, id, posting| found.push((id.to_string(), posting)))?;
        self.sought.insert(field.word(word));
        let (records, words) = self.view.get_at(&LENGTHS, &field.0)?.unwrap_or_default();
        let (records, with_word) = (records as f64, found.len() as f64);
        let (rarity, usual_length) =
            (((records - with_word + 0.5) / (with_word + 0.5)).ln_1p(), words as f64 / records);
        let occurrence = |(id, Posting { length, positions, .. })| {
            let times = positions.len() as f64;
            let exact = rarity * times * (K1 + 1.0) / (times + K1 * (1.0 - B + B * f64::from(length) / usual_length));
            // Scores are in cursors, and the last bit of a logarithm may differ between machines.
            Occurrence { id, score: (exact * 1e9).round() / 1e9, positions }
        };
        Ok(found.into_iter().map(occurrence).collect())
    }

    fn phrase(&mut self, field: FieldId, words: &[String]) -> Result<Vec<Occurrence>> {
        let Some((first, rest)) = words.split_first() else { return Ok(vec![]) };
        let mut begun = self.word(field, first)?;
        for (word, distance) in rest.iter().zip(1..) {
            let next = self.word(field, word)?;
            begun.retain_mut(|phrase| {
                let Ok(at) = next.binary_search_by(|next| next.id.cmp(&phrase.id)) else { return false };
                phrase.score += next[at].score;
                phrase.positions.retain(|start| next[at].positions.binary_search(&(start + distance)).is_ok());
                !phrase.positions.is_empty()
            });
        }
        Ok(begun)
    }

    /// Hops from word to word of the field. Scores by fit alone: by rarity a misspelling would beat the right word.
    fn like(&mut self, field: FieldId, likeness: &Likeness) -> Result<Scores> {
        let Span { mut from, to } = Span::under(field.words(likeness.start()));
        let (mut scores, mut words) = (Scores::new(), 0);
        while let Some((mut term, posting)) = self.view.scan(&POSTINGS).from(&from).before(&to).first()? {
            self.spend(SEEK_READS + posting.positions.len() / POSITIONS_A_READ)?;
            term.0.truncate(posting.term_bytes);
            from = term.end();
            let Some(fit) = likeness.fit(&FieldId::word_in(&term.0)) else { continue };
            words += 1;
            if words > EXPANSION_MAX {
                return Err(TOO_BROAD.because(format!("query: a pattern stands for more than {EXPANSION_MAX} words")));
            }
            self.postings(Span::under(term.clone()), &mut |_, id, _| {
                scores.entry(id.into()).and_modify(|best| *best = fit.max(*best)).or_insert(fit);
            })?;
            self.sought.insert(term);
        }
        Ok(scores)
    }

    /// Shows `visit` the term, the id and the posting of each row.
    pub fn postings(&mut self, span: Span, visit: &mut Visit) -> Result<()> {
        self.spend(SEEK_READS)?;
        let walked = span.walk(self.view, &POSTINGS, Direction::Ascending, POSTINGS_AT_ONCE, &mut |key, posting| {
            self.spend(1 + posting.positions.len() / POSITIONS_A_READ)?;
            let (term, id) = key.0.split_at(posting.term_bytes);
            visit(term, &String::from_utf8_lossy(id), posting);
            Ok(ControlFlow::Continue(()))
        });
        walked.map(drop)
    }

    fn spend(&mut self, reads: usize) -> Result<()> {
        self.reads += reads;
        if self.reads > READS_MAX {
            return Err(
                TOO_BROAD.because(format!("query: reads more than {READS_MAX} entries of the index: narrow it"))
            );
        }
        Ok(())
    }
}

type Visit<'v> = dyn FnMut(&[u8], &str, Posting) + 'v;

fn added(a: Scores, b: Scores) -> Scores {
    let (mut more, fewer) = if a.len() < b.len() { (b, a) } else { (a, b) };
    fewer.into_iter().for_each(|(id, score)| *more.entry(id).or_default() += score);
    more
}
