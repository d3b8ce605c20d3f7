//! [`Bound`], a limit that is declared once and applied to many fields.

use super::keyword;
use crate::Reason;
use schemars::{Schema, transform::Transform};
use serde_json::{Value, json};

/// A reusable limit. Declare it as `const KEY: Bound = Bound::bytes(1, 512);` and apply it to a field with
/// `#[schemars(transform = KEY.on())]`.
#[derive(Clone, Copy, Debug)]
pub struct Bound {
    of: Of,
    min: i128,
    max: i128,
    zero: Option<&'static str>,
    missing: Option<(Reason, &'static str)>,
    refused: Option<(Reason, &'static str)>,
    each: Option<&'static Bound>,
    names: Option<&'static Bound>,
}

/// The quantity that a bound limits.
#[derive(Clone, Copy, Debug)]
enum Of {
    Bytes,
    Chars,
    Items,
    Entries,
    Number,
}

impl Bound {
    const fn new(of: Of, min: i128, max: i128) -> Bound {
        assert!(min <= max, "a bound's minimum must not exceed its maximum");
        Bound { of, min, max, zero: None, missing: None, refused: None, each: None, names: None }
    }

    /// Limits the length in bytes of a string or byte string. A `min` above 0 makes the field required.
    pub const fn bytes(min: usize, max: usize) -> Bound {
        Bound::new(Of::Bytes, min as i128, max as i128)
    }

    /// Limits the length of a string in characters.
    pub const fn chars(min: usize, max: usize) -> Bound {
        Bound::new(Of::Chars, min as i128, max as i128)
    }

    /// Limits the number of items in a list.
    pub const fn items(min: usize, max: usize) -> Bound {
        Bound::new(Of::Items, min as i128, max as i128)
    }

    /// Limits the number of entries in a map.
    pub const fn entries(min: usize, max: usize) -> Bound {
        Bound::new(Of::Entries, min as i128, max as i128)
    }

    /// Limits an integer. A `min` above 0 makes the field required.
    pub const fn range(min: i64, max: i64) -> Bound {
        Bound::new(Of::Number, min as i128, max as i128)
    }

    /// Limits an integer from above only. Use it for page sizes and times, where a negative value counts as 0.
    pub const fn up_to(max: i64) -> Bound {
        Bound::new(Of::Number, i64::MIN as i128, max as i128)
    }

    /// Allows every integer, and records that this is deliberate.
    pub const fn any() -> Bound {
        Bound::range(i64::MIN, i64::MAX)
    }

    /// Also allows an empty or zero value. `what` describes the meaning of that value, such as "the default".
    pub const fn or_zero(mut self, what: &'static str) -> Bound {
        self.zero = Some(what);
        self
    }

    /// Sets the error for a field that is not given.
    pub const fn missing(mut self, reason: Reason, detail: &'static str) -> Bound {
        self.missing = Some((reason, detail));
        self
    }

    /// Sets the error for a field that breaks the limit. It also applies to a missing field, unless [`Bound::missing`]
    /// is set.
    pub const fn refused(mut self, reason: Reason, detail: &'static str) -> Bound {
        self.refused = Some((reason, detail));
        self
    }

    /// Limits each item of a list, or each value of a map.
    pub const fn each(mut self, each: &'static Bound) -> Bound {
        self.each = Some(each);
        self
    }

    /// Limits the keys of a map.
    pub const fn names(mut self, names: &'static Bound) -> Bound {
        self.names = Some(names);
        self
    }

    /// Returns the transform for `#[schemars(transform = KEY.on())]`.
    pub const fn on(self) -> On {
        On(self)
    }

    fn put(&self, schema: &mut serde_json::Map<String, Value>) {
        let (low, high) = match self.of {
            // A string has at least one byte if and only if it has at least one character.
            Of::Bytes if self.min <= 1 => ("minLength", keyword::MAX_BYTES),
            Of::Bytes => (keyword::MIN_BYTES, keyword::MAX_BYTES),
            Of::Chars => ("minLength", "maxLength"),
            Of::Items => ("minItems", "maxItems"),
            Of::Entries => ("minProperties", "maxProperties"),
            Of::Number => ("minimum", "maximum"),
        };
        let says_nothing = match self.of {
            Of::Number => self.min == i128::from(i64::MIN) && self.max < i128::from(i64::MAX),
            _ => self.min == 0,
        };
        if !says_nothing {
            schema.insert(low.into(), number(self.min));
        }
        schema.insert(high.into(), number(self.max));
        let told =
            |(reason, detail): (Reason, &str)| json!({"code": reason.code, "reason": reason.word, "detail": detail});
        let words = [
            (keyword::ZERO, self.zero.map(Value::from)),
            (keyword::MISSING, self.missing.map(told)),
            (keyword::REFUSED, self.refused.map(told)),
        ];
        schema.extend(words.into_iter().filter_map(|(word, value)| Some((word.to_string(), value?))));
        let inside = if matches!(self.of, Of::Entries) { "additionalProperties" } else { "items" };
        for (part, bound) in [(inside, self.each), ("propertyNames", self.names)] {
            let Some(bound) = bound else { continue };
            let part = schema.entry(part).or_insert_with(|| json!({}));
            if let Value::Object(part) = part {
                bound.put(part);
            }
        }
    }
}

fn number(n: i128) -> Value {
    i64::try_from(n).map(Value::from).or_else(|_| u64::try_from(n).map(Value::from)).unwrap_or_default()
}

/// A [`Bound`] as a schemars transform.
#[derive(Clone, Copy, Debug)]
pub struct On(Bound);

impl Transform for On {
    fn transform(&mut self, schema: &mut Schema) {
        self.0.put(schema.ensure_object());
    }
}
