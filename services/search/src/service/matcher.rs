//! Finds and scores the records that match a query. It reads postings term by term and scores words with BM25.

use super::analyzer::Kind;
use super::any_item;
use super::commands::size_bytes;
use super::postings::posting_key;
use super::query::{Likeness, Query, Slot, Test};
use super::rows::{self, LENGTHS, POSTINGS, Posting};
use super::shortcuts::Shortcuts;
use super::terms::{FieldId, flatten};
use crate::api::TOO_BROAD;
use sdk::{Read, Result, View};
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::{Direction, SortKey, Span};
use service_support_query::syntax::Expr;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The most postings that one search may read. The limit is lower in tests, so that a test can reach it.
const READS_MAX: Limit<usize> = Limit { normal: 1_000_000, in_tests: 20_000 };
/// Looking a term up counts as this many reads.
const SEEK_READS: usize = 5;
const POSITIONS_A_READ: usize = 16;
const RECORD_BYTES_A_READ: usize = 64;
const EXPANSION_MAX: usize = 1000;
/// The two parameters of BM25, with Lucene's default values.
const K1: f64 = 1.2;
const B: f64 = 0.75;
/// A different word with the same stem gets this fraction of the score of an exact match.
const STEM_WEIGHT: f64 = 0.5;

/// The score of each matching record, by id.
pub type Scores = BTreeMap<String, f64>;

/// The sorted ids of the only records that can still match, if they are known. A function that is given candidates may
/// return other records too, with wrong scores, and its caller drops those.
type Candidates<'c> = Option<&'c [&'c str]>;

pub struct Matcher<'a> {
    view: &'a View<'a>,
    pub reads: usize,
    pub shortcuts: Shortcuts<'a>,
    /// For a search by an end user, the records that the user may see.
    visible: Option<Scores>,
    /// The terms to highlight. In scripts without spaces between words, a pair of adjacent characters is listed as one
    /// word.
    pub sought: BTreeSet<SortKey>,
}

/// A word in a record.
struct Occurrence {
    id: String,
    score: f64,
    positions: Vec<u32>,
}

impl<'a> Matcher<'a> {
    pub fn new(view: &'a View<'a>) -> Result<Matcher<'a>> {
        Ok(Matcher { view, reads: 0, shortcuts: Shortcuts::new(view)?, visible: None, sought: BTreeSet::new() })
    }

    /// Hides the records that do not match `rule`. They then have no effect on matches, scores or counts.
    pub fn restrict(&mut self, rule: &Query) -> Result<()> {
        self.visible = Some(self.matches(rule)?);
        Ok(())
    }

    pub fn matches(&mut self, query: &Query) -> Result<Scores> {
        self.evaluate(query, None, true)
    }

    /// `is_required` says that the search finds nothing unless `query` matches.
    fn evaluate(&mut self, query: &Query, among: Candidates, is_required: bool) -> Result<Scores> {
        match query {
            // Inside an `OR`, the parts of an `AND` are highlighted in order, up to the first part after which no
            // record matches. Highlights must not depend on optimisations, so inside an `OR` the candidates (`among`)
            // are ignored and the parts are not reordered.
            Expr::All(parts) => self.all(parts, among.filter(|_| is_required), is_required),
            Expr::Not(_) => self.all(std::slice::from_ref(query), among, false),
            Expr::Any(parts) => parts.iter().try_fold(Scores::new(), |sum, part| {
                Ok(added(sum, self.evaluate(part, among, is_required && parts.len() == 1)?))
            }),
            Expr::Is((field, test)) => self.test(*field, test, among),
            Expr::AnyItem(path, condition) => self.any_item(path, condition),
        }
    }

    fn any_item(&mut self, path: &str, condition: &Query) -> Result<Scores> {
        let mut found = Scores::new();
        for (id, score) in self.matches(&any_item::candidates(path, condition))? {
            let record = rows::record(self.view, &id)?;
            let values = flatten(&record)?;
            self.spend(SEEK_READS + values.len() + size_bytes(&record) / RECORD_BYTES_A_READ)?;
            if any_item::holds(path, condition, &values)? {
                found.insert(id, score);
            }
        }
        Ok(found)
    }

    /// Returns the records that match all `parts`. Negations are applied last and only remove records, so all records
    /// are read only if every part is a negation.
    fn all(&mut self, parts: &[Query], among: Candidates, is_required: bool) -> Result<Scores> {
        let wanted: Vec<_> = parts.iter().filter(|part| !matches!(part, Expr::Not(_))).collect();
        let order = if is_required { self.shortcuts.order(&wanted)? } else { (0..wanted.len()).collect() };
        let (mut found, mut previous) = (vec![Scores::new(); wanted.len()], None);
        for at in order {
            let narrowed = previous.map(|previous: usize| ids(&found[previous]));
            let among = narrowed.as_deref().or(among);
            let mut more = self.evaluate(wanted[at], among, is_required)?;
            more.retain(|id, _| among.is_none_or(|among| among.binary_search(&id.as_str()).is_ok()));
            (found[at], previous) = (more, Some(at));
            if found[at].is_empty() {
                break;
            }
        }
        // The scores are added in the order of the query, because floating-point rounding depends on the order.
        let mut found = found.into_iter();
        let mut scores = match found.next() {
            Some(first) => first,
            None => self.having([Span::under(FieldId::ROOT.object())], among)?,
        };
        for more in found {
            scores.retain(|id, score| more.get(id).map(|more| *score += more).is_some());
        }
        let sought = std::mem::take(&mut self.sought);
        for part in parts {
            if let Expr::Not(unwanted) = part {
                let unwanted = self.evaluate(unwanted, Some(&ids(&scores)), false)?;
                scores.retain(|id, _| !unwanted.contains_key(id));
            }
        }
        self.sought = sought;
        Ok(scores)
    }

    fn test(&mut self, field: FieldId, test: &Test, among: Candidates) -> Result<Scores> {
        match test {
            Test::Exists => self.having([Span::values().within(&field.values()), Span::under(field.object())], among),
            Test::Within(spans) => self.having(spans.iter().map(|span| span.within(&field.values())), among),
            Test::Phrase(slots) => self.phrase(field, slots, among),
            Test::Bigrams(slots) => self.bigrams(field, slots),
            Test::Like(kind, likeness) => self.like(field, *kind, likeness),
        }
    }

    fn having(&mut self, spans: impl IntoIterator<Item = Span>, among: Candidates) -> Result<Scores> {
        let mut found = vec![];
        for span in spans {
            self.terms(span, among, &mut |_, id| found.push((id.to_string(), 1.0)))?;
        }
        Ok(found.into_iter().collect())
    }

    /// Returns the postings of a word in the order of their ids, and the number of visible records that have the word.
    fn word_postings(&mut self, term: SortKey, among: Candidates) -> Result<(Vec<(String, Posting)>, usize)> {
        // An end user's scores depend on all visible records that have the word, and on no others.
        let needed = self.visible.as_ref().map(Scores::len).or(among.map(<[_]>::len));
        let count = if needed.is_some() { self.shortcuts.count(&term)? } else { None };
        let mut found = vec![];
        let Some(count) = count.filter(|count| needed.is_some_and(|needed| needed * SEEK_READS < *count)) else {
            self.postings(Span::under(term), &mut |_, id, posting| found.push((id.to_string(), posting)))?;
            let count = found.len();
            return Ok((found, count));
        };
        let needed: Vec<String> = match &self.visible {
            Some(visible) => visible.keys().cloned().collect(),
            None => among.unwrap_or_default().iter().map(|id| id.to_string()).collect(),
        };
        for id in needed {
            let posting = self.view.get_at(&POSTINGS, &posting_key(&term, &id))?;
            self.spend(SEEK_READS + posting.as_ref().map_or(0, |posting| posting.positions.len() / POSITIONS_A_READ))?;
            found.extend(posting.map(|posting| (id, posting)));
        }
        let count = if self.visible.is_some() { found.len() } else { count };
        Ok((found, count))
    }

    /// The occurrences of one term, in the order of the ids.
    fn word(&mut self, field: FieldId, term: SortKey, among: Candidates) -> Result<Vec<Occurrence>> {
        let (found, count) = self.word_postings(term, among)?;
        if found.is_empty() {
            return Ok(vec![]);
        }
        let with_word = count as f64;
        let (records, usual_length) = match &self.visible {
            // The totals of the index include hidden records, so the average length is computed from the records that
            // were found instead.
            Some(visible) => {
                let words: f64 = found.iter().map(|(_, posting)| f64::from(posting.length)).sum();
                (visible.len() as f64, words / with_word)
            }
            None => {
                let (records, words) = self.view.get_at(&LENGTHS, &field.0)?.unwrap_or_default();
                (records as f64, words as f64 / records as f64)
            }
        };
        let rarity = ((records - with_word + 0.5) / (with_word + 0.5)).ln_1p();
        let occurrence = |(id, Posting { length, positions, .. })| {
            let times = positions.len() as f64;
            let exact = rarity * times * (K1 + 1.0) / (times + K1 * (1.0 - B + B * f64::from(length) / usual_length));
            // Scores are rounded, because they are part of cursors and the last bit of a logarithm may differ between
            // machines.
            Occurrence { id, score: (exact * 1e9).round() / 1e9, positions }
        };
        Ok(found.into_iter().map(occurrence).collect())
    }

    /// Returns the occurrences of a phrase's word (`slot`) and of other words with the same stem, ordered by record id.
    fn slot(&mut self, field: FieldId, slot: &Slot, among: Candidates) -> Result<Vec<Occurrence>> {
        let exact = self.word(field, field.word(slot.kind, &slot.word), among)?;
        if slot.stem.is_none() {
            return Ok(exact);
        }
        let mut by_id: BTreeMap<_, _> = exact.into_iter().map(|found| (found.id.clone(), found)).collect();
        for term in slot.stem_terms(field) {
            for Occurrence { id, score, positions } in self.word(field, term, among)? {
                let merged = by_id.entry(id.clone()).or_insert(Occurrence { id, score: 0.0, positions: vec![] });
                merged.score += score * STEM_WEIGHT;
                merged.positions.extend(positions);
                merged.positions.sort_unstable();
            }
        }
        Ok(by_id.into_values().collect())
    }

    fn phrase(&mut self, field: FieldId, slots: &[Slot], among: Candidates) -> Result<Scores> {
        let Some(first) = slots.first() else { return Ok(Scores::new()) };
        self.note_sought(field, slots);
        let rarest = self.shortcuts.rarest(field, slots)?;
        let mut of_rarest = self.slot(field, &slots[rarest], among)?;
        of_rarest.retain(|found| among.is_none_or(|among| among.binary_search(&found.id.as_str()).is_ok()));
        let mut begun = match rarest {
            0 => std::mem::take(&mut of_rarest),
            _ => self.slot_in(field, first, &of_rarest)?,
        };
        for (at, slot) in slots.iter().enumerate().skip(1) {
            let next = if at == rarest { std::mem::take(&mut of_rarest) } else { self.slot_in(field, slot, &begun)? };
            keep_followed(&mut begun, &next, slot.position - first.position);
        }
        Ok(begun.into_iter().map(|found| (found.id, found.score)).collect())
    }

    /// Returns the occurrences of a phrase's word (`slot`), but only in the records that appear in `others`.
    fn slot_in(&mut self, field: FieldId, slot: &Slot, others: &[Occurrence]) -> Result<Vec<Occurrence>> {
        let among: Vec<&str> = others.iter().map(|found| found.id.as_str()).collect();
        let mut found = if among.is_empty() { vec![] } else { self.slot(field, slot, Some(&among))? };
        found.retain(|found| among.binary_search(&found.id.as_str()).is_ok());
        Ok(found)
    }

    /// Returns the records in which each character of the query (`slots`) occurs as a pair with the character before or
    /// after it.
    fn bigrams(&mut self, field: FieldId, slots: &[Slot]) -> Result<Scores> {
        let mut pairs = slots.windows(2);
        let Some(first) = pairs.next() else { return Ok(Scores::new()) };
        let mut previous = self.phrase(field, first, None)?;
        let mut scores = previous.clone();
        while let Some(pair) = pairs.next().filter(|_| !scores.is_empty()) {
            let next = self.phrase(field, pair, None)?;
            scores.retain(|id, score| {
                *score += next.get(id).unwrap_or(&0.0);
                previous.contains_key(id) || next.contains_key(id)
            });
            previous = next;
        }
        scores.retain(|id, _| previous.contains_key(id));
        Ok(scores)
    }

    /// Records the terms to highlight. In scripts without spaces between words, a character with a neighbour is
    /// highlighted only as part of that pair.
    fn note_sought(&mut self, field: FieldId, slots: &[Slot]) {
        let are_joined = |a: &Slot, b: &Slot| a.is_unspaced && b.is_unspaced && a.position + 1 == b.position;
        for run in slots.chunk_by(are_joined) {
            if let [slot] = run {
                self.sought.extend([field.word(slot.kind, &slot.word)].into_iter().chain(slot.stem_terms(field)));
            }
            self.sought.extend(
                run.windows(2).map(|pair| field.word(Kind::Word, &format!("{}{}", pair[0].word, pair[1].word))),
            );
        }
    }

    /// Finds the records with a word that matches a wildcard pattern or a fuzzy word, by stepping through the field's
    /// distinct words. The score depends only on similarity, because scoring by rarity would rank a misspelling first.
    fn like(&mut self, field: FieldId, kind: Kind, likeness: &Likeness) -> Result<Scores> {
        let Span { mut from, to } = Span::under(field.words(kind, likeness.start()));
        let (mut scores, mut words) = (Scores::new(), 0);
        while let Some((mut term, posting)) = self.view.scan(&POSTINGS).from(&from).before(&to).first()? {
            self.spend(SEEK_READS + posting.positions.len() / POSITIONS_A_READ)?;
            term.0.truncate(posting.term_bytes);
            from = term.end();
            let Some(fit) = likeness.fit(&FieldId::word_in(&term.0)) else { continue };
            let mut is_visible = false;
            self.postings(Span::under(term.clone()), &mut |_, id, _| {
                is_visible = true;
                scores.entry(id.into()).and_modify(|best| *best = fit.max(*best)).or_insert(fit);
            })?;
            words += usize::from(is_visible);
            if words > EXPANSION_MAX {
                return Err(TOO_BROAD.because(format!("query: a pattern matches more than {EXPANSION_MAX} words")));
            }
            self.sought.insert(term);
        }
        Ok(scores)
    }

    /// Calls `visit` with the term and the record id of each row in `span` that belongs to a candidate.
    pub fn terms(&mut self, span: Span, among: Candidates, visit: &mut dyn FnMut(&[u8], &str)) -> Result<()> {
        if let Some(ids) = among
            && let Some(terms) = self.shortcuts.terms_of(ids, &span)?
        {
            terms.into_iter().for_each(|(term, id)| visit(&term.0, id));
            return Ok(());
        }
        self.postings(span, &mut |term, id, _| visit(term, id))
    }

    /// Calls `visit` with the term, the record id and the posting of each row in `span` whose record is visible.
    fn postings(&mut self, span: Span, visit: &mut Visit) -> Result<()> {
        self.spend(SEEK_READS)?;
        let walked = span.scan(self.view, &POSTINGS, Direction::Ascending).each(&mut |row| {
            let posting = row.value()?;
            self.spend(1 + posting.positions.len() / POSITIONS_A_READ)?;
            let (term, id) = row.key.split_at(posting.term_bytes);
            let id = String::from_utf8_lossy(id);
            if self.visible.as_ref().is_none_or(|visible| visible.contains_key(&*id)) {
                visit(term, &id, posting);
            }
            Ok(ControlFlow::Continue(()))
        });
        walked.map(drop)
    }

    fn spend(&mut self, reads: usize) -> Result<()> {
        self.reads += reads;
        if self.reads > READS_MAX.get() {
            return Err(TOO_BROAD
                .because(format!("query: reads more than {} entries of the index: narrow it", READS_MAX.get())));
        }
        Ok(())
    }
}

type Visit<'v> = dyn FnMut(&[u8], &str, Posting) + 'v;

pub fn ids(scores: &Scores) -> Vec<&str> {
    scores.keys().map(String::as_str).collect()
}

/// Keeps only the partial phrase matches whose start is followed by an occurrence from `next` exactly `distance`
/// positions later.
fn keep_followed(begun: &mut Vec<Occurrence>, next: &[Occurrence], distance: u32) {
    begun.retain_mut(|phrase| {
        let Ok(at) = next.binary_search_by(|next| next.id.cmp(&phrase.id)) else { return false };
        phrase.score += next[at].score;
        phrase.positions.retain(|start| next[at].positions.binary_search(&(start + distance)).is_ok());
        !phrase.positions.is_empty()
    });
}

fn added(a: Scores, b: Scores) -> Scores {
    let (mut more, fewer) = if a.len() < b.len() { (b, a) } else { (a, b) };
    fewer.into_iter().for_each(|(id, score)| *more.entry(id).or_default() += score);
    more
}
