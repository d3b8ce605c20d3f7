//! The constraints on one part of a type, and the errors for values that break them.

use super::{describe, keyword};
use crate::coercion_error::{CoercionError, CoercionErrorKind};
use regex_lite::Regex;
use serde_json::Value;

/// The constraints that the schema puts on one part of a type.
#[derive(Debug)]
pub struct Constraints {
    chars: Span,
    bytes: Span,
    items: Span,
    entries: Span,
    whole: (i128, i128),
    real: Option<(f64, f64)>,
    pattern: Option<Regex>,
    zero_is_fine: bool,
    missing: Option<Refusal>,
    refused: Option<Refusal>,
    description: String,
}

/// An inclusive minimum and maximum.
type Span = Option<(usize, usize)>;

/// An error that the service declared for a limit.
#[derive(Clone, Debug)]
struct Refusal {
    code: u16,
    reason: String,
    detail: String,
}

type Checked = Result<(), Box<CoercionError>>;

impl Constraints {
    /// Reads the constraints from a schema. Returns `None` if it has none.
    pub fn of(schema: &Value) -> Option<Constraints> {
        let map = schema.as_object()?;
        if !super::KEYWORDS.iter().any(|word| map.contains_key(*word)) {
            return None;
        }
        let size = |low, high| {
            let bound = |word| map.get(word).and_then(Value::as_u64).map(|n| n as usize);
            match (bound(low), bound(high)) {
                (None, None) => None,
                (low, high) => Some((low.unwrap_or(0), high.unwrap_or(usize::MAX))),
            }
        };
        let whole =
            |word| map.get(word).and_then(|n| n.as_i64().map(i128::from).or_else(|| n.as_u64().map(i128::from)));
        let real = |word| map.get(word).and_then(Value::as_f64);
        let (mut chars, mut bytes) = (size("minLength", "maxLength"), size(keyword::MIN_BYTES, keyword::MAX_BYTES));
        if describe::only_not_empty(schema) {
            (chars, bytes) = (None, bytes.map(|(_, max)| (1, max)));
        }
        Some(Constraints {
            chars,
            bytes,
            items: size("minItems", "maxItems"),
            entries: size("minProperties", "maxProperties"),
            whole: (whole("minimum").unwrap_or(i128::MIN), whole("maximum").unwrap_or(i128::MAX)),
            real: match (real("minimum"), real("maximum")) {
                (None, None) => None,
                (low, high) => Some((low.unwrap_or(f64::NEG_INFINITY), high.unwrap_or(f64::INFINITY))),
            },
            pattern: map.get("pattern").and_then(Value::as_str).map(|pattern| {
                Regex::new(pattern).unwrap_or_else(|why| panic!("the pattern {pattern:?} of a field is invalid: {why}"))
            }),
            zero_is_fine: map.contains_key(keyword::ZERO),
            missing: map.get(keyword::MISSING).and_then(Refusal::of),
            refused: map.get(keyword::REFUSED).and_then(Refusal::of),
            description: describe::own(schema).unwrap_or_default(),
        })
    }

    pub fn text(&self, text: &str) -> Checked {
        if text.is_empty() && self.zero_is_fine {
            return Ok(());
        }
        self.bytes(text.len())?;
        // A character takes 1 to 4 bytes, so the byte length usually makes it unnecessary to count the characters.
        if let Some((min, max)) = self.chars
            && (text.len() > max || text.len() < 4 * min)
        {
            let chars = text.chars().count();
            self.sized(Some((min, max)), chars, "be")?;
        }
        match &self.pattern {
            Some(pattern) if !pattern.is_match(text) => Err(self.broken(format!("must match {pattern}"))),
            _ => Ok(()),
        }
    }

    pub fn bytes(&self, bytes: usize) -> Checked {
        self.sized(self.bytes, bytes, "be")
    }

    pub fn items(&self, items: usize) -> Checked {
        self.sized(self.items, items, "have")
    }

    pub fn entries(&self, entries: usize) -> Checked {
        self.sized(self.entries, entries, "have")
    }

    pub fn whole(&self, n: i128) -> Checked {
        let (min, max) = self.whole;
        match (min..=max).contains(&n) || (n == 0 && self.zero_is_fine) {
            true => Ok(()),
            false => Err(self.out_of_range(n == 0, describe::digits(&n.to_string()))),
        }
    }

    pub fn real(&self, n: f64) -> Checked {
        let Some((min, max)) = self.real else { return Ok(()) };
        // NaN is outside every range.
        match (min..=max).contains(&n) || (n == 0.0 && self.zero_is_fine) {
            true => Ok(()),
            false => Err(self.out_of_range(n == 0.0, n.to_string())),
        }
    }

    fn sized(&self, span: Span, size: usize, verb: &str) -> Checked {
        match span {
            Some((min, max)) if size < min || size > max => match size {
                0 if self.zero_is_fine => Ok(()),
                0 => Err(self.not_given("is required".into())),
                size => {
                    let size = describe::digits(&size.to_string());
                    Err(self.broken(format!("must {verb} {}, it has {size}", self.description)))
                }
            },
            _ => Ok(()),
        }
    }

    fn out_of_range(&self, is_zero: bool, shown: String) -> Box<CoercionError> {
        let rule = format!("must be {}, it is {shown}", self.description);
        if is_zero { self.not_given(rule) } else { self.broken(rule) }
    }

    fn not_given(&self, rule: String) -> Box<CoercionError> {
        told(self.missing.as_ref().or(self.refused.as_ref()), rule)
    }

    fn broken(&self, rule: String) -> Box<CoercionError> {
        told(self.refused.as_ref(), rule)
    }
}

impl Refusal {
    fn of(schema: &Value) -> Option<Refusal> {
        Some(Refusal {
            code: u16::try_from(schema["code"].as_u64()?).ok()?,
            reason: schema["reason"].as_str()?.to_string(),
            detail: schema["detail"].as_str()?.to_string(),
        })
    }
}

fn told(refusal: Option<&Refusal>, rule: String) -> Box<CoercionError> {
    let (rule, told) = match refusal.cloned() {
        Some(Refusal { code, reason, detail }) => (detail, CoercionErrorKind::As { code, reason }),
        None => (rule, CoercionErrorKind::Limit),
    };
    Box::new(CoercionError { field: String::new(), rule, told })
}
