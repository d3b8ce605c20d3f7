//! The embeddings that are stored and searched, and the exact answers with which replies are checked.

use anyhow::{Context, Result, ensure};
use std::fmt::Write;
use std::path::Path;

pub const DIMENSIONS: usize = 384;
/// The number of records that a search asks for.
pub const NEAREST: usize = 10;
/// Record `n` belongs to owner `n % OWNERS`. A filtered search admits owner 0.
pub const OWNERS: usize = 100;
const RECORDS_MAX: usize = 100_000;
const QUERIES: usize = 200;
/// Cosines that differ by less than this count as equal, because each system rounds differently.
const TOLERANCE: f32 = 1e-5;

/// A vector of length 1.
type Vector = [f32; DIMENSIONS];

/// The records among which a search chooses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Among {
    All,
    OneOwner,
}

impl Among {
    /// The distance between the numbers of two admitted records.
    fn step(self) -> usize {
        if self == Among::All { 1 } else { OWNERS }
    }
}

pub struct Embeddings {
    pub records: Vec<Vector>,
    /// None of these is a record.
    pub queries: Vec<Query>,
}

pub struct Query {
    vector: Vector,
    /// The vector as a list in JSON, which is also pgvector's syntax.
    pub text: String,
}

impl Embeddings {
    /// Takes the records from the start of the file, and the queries from its end.
    pub fn read(path: &Path, keys: u64) -> Result<Embeddings> {
        let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        let (vectors, _) = bytes.as_chunks::<{ 4 * DIMENSIONS }>();
        let count = RECORDS_MAX.min(keys as usize);
        ensure!(vectors.len() >= count + QUERIES, "{} has only {} vectors", path.display(), vectors.len());
        let decode = |bytes: &[u8; 4 * DIMENSIONS]| -> Vector {
            std::array::from_fn(|at| f32::from_le_bytes(bytes.as_chunks().0[at]))
        };
        let queries = vectors[vectors.len() - QUERIES..].iter().map(decode);
        Ok(Embeddings {
            records: vectors[..count].iter().map(decode).collect(),
            queries: queries.map(|vector| Query { text: text(&vector), vector }).collect(),
        })
    }

    /// Returns the cosines of the records that a search has found. Fails unless they are a full page of different
    /// records that the search admits, with the nearest first.
    pub fn check(&self, query: &Query, among: Among, found: &[usize]) -> Result<Vec<f32>> {
        ensure!(found.len() == NEAREST, "a search found {} records", found.len());
        for (place, number) in found.iter().enumerate() {
            let is_admitted = *number < self.records.len() && number.is_multiple_of(among.step());
            ensure!(is_admitted && !found[..place].contains(number), "a search must not find {number} in {found:?}");
        }
        let cosines: Vec<f32> = found.iter().map(|&number| cosine(&query.vector, &self.records[number])).collect();
        ensure!(cosines.is_sorted_by(|a, b| a + TOLERANCE >= *b), "a search found the cosines {cosines:?}");
        Ok(cosines)
    }

    /// Returns the lowest cosine that belongs in the exact answer to a query.
    pub fn threshold(&self, query: &Query, among: Among) -> f32 {
        let admitted = self.records.iter().step_by(among.step());
        let mut cosines: Vec<f32> = admitted.map(|record| cosine(&query.vector, record)).collect();
        *cosines.select_nth_unstable_by(NEAREST - 1, |a, b| b.total_cmp(a)).1 - TOLERANCE
    }
}

pub fn text(vector: &Vector) -> String {
    let mut text = String::new();
    for (at, number) in vector.iter().enumerate() {
        let _ = write!(text, "{}{number}", if at == 0 { '[' } else { ',' });
    }
    text + "]"
}

fn cosine(left: &Vector, right: &Vector) -> f32 {
    // Separate sums let the compiler use vector instructions.
    let mut sums = [0.0; 16];
    for (left, right) in left.as_chunks::<16>().0.iter().zip(right.as_chunks::<16>().0) {
        for ((sum, left), right) in sums.iter_mut().zip(left).zip(right) {
            *sum += left * right;
        }
    }
    sums.iter().sum()
}
