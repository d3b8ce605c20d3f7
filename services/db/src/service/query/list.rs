//! The values of `field in [...]`. A long list has an index, so that a record is compared with only a few of them.

use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};
use wire::exact;

/// A list of up to this many values is searched from start to end.
const SHORT_MAX: usize = 8;

#[derive(Clone, Debug)]
pub struct List {
    values: Vec<Value>,
    /// Built when the first record is tested, because types and rules still convert the values before that.
    index: OnceLock<Arc<Index>>,
}

/// Positions in the list.
#[derive(Debug, Default)]
struct Index {
    texts: BTreeMap<String, usize>,
    /// The numbers by the bits of their nearest double.
    numbers: BTreeMap<u64, Vec<usize>>,
    /// The first text, the first number, and one of each other value.
    examples: Vec<usize>,
}

impl List {
    /// Returns whether `held` equals one of the values. If none does, and one cannot be compared, that is unknown.
    ///
    /// Whether `equals` is unknown may depend only on the types. A text may equal only what prints as that text.
    pub fn has(&self, held: &Value, equals: impl Fn(&Value) -> Option<bool>) -> Option<bool> {
        if self.values.len() <= SHORT_MAX {
            return super::any(self.values.iter().map(equals));
        }
        let index = self.index.get_or_init(|| Arc::new(Index::of(&self.values)));
        let text = match held {
            Value::String(text) => index.texts.get(text),
            Value::Number(_) | Value::Bool(_) if !index.texts.is_empty() => index.texts.get(&held.to_string()),
            _ => exact::digits(held).and_then(|digits| index.texts.get(digits)),
        };
        let numbers = double_bits(held).and_then(|bits| index.numbers.get(&bits)).into_iter().flatten();
        let candidates = text.into_iter().chain(numbers).chain(&index.examples);
        super::any(candidates.map(|position| equals(&self.values[*position])))
    }

    /// Estimates how many values one test compares.
    pub fn cost(&self) -> usize {
        self.values.len().min(SHORT_MAX)
    }
}

impl Index {
    fn of(values: &[Value]) -> Index {
        let mut index = Index::default();
        for (position, value) in values.iter().enumerate() {
            let is_example;
            if let Value::String(text) = value {
                is_example = index.texts.is_empty();
                index.texts.insert(text.clone(), position);
            } else if let Some(bits) = double_bits(value) {
                is_example = index.numbers.is_empty();
                let near = index.numbers.entry(bits).or_default();
                if near.iter().all(|other| values[*other] != *value) {
                    near.push(position);
                }
            } else {
                is_example = index.examples.iter().all(|other| values[*other] != *value);
            }
            index.examples.extend(is_example.then_some(position));
        }
        index
    }
}

fn double_bits(value: &Value) -> Option<u64> {
    // Adding zero turns -0 into 0.
    exact::as_f64(value).map(|number| (number + 0.0).to_bits())
}

impl From<Vec<Value>> for List {
    fn from(values: Vec<Value>) -> List {
        List { values, index: OnceLock::new() }
    }
}

impl PartialEq for List {
    fn eq(&self, other: &List) -> bool {
        self.values == other.values
    }
}

impl Deref for List {
    type Target = [Value];

    fn deref(&self) -> &[Value] {
        &self.values
    }
}

impl DerefMut for List {
    fn deref_mut(&mut self) -> &mut [Value] {
        self.index.take();
        &mut self.values
    }
}
