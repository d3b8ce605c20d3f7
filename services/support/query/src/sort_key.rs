//! Sort keys: JSON values encoded as bytes that sort as the values do. The indexes of `db` and `search` consist of
//! them.
//!
//! The order is null, strings, numbers, false, true, arrays, objects, and last a missing value. No value's key is a
//! prefix of another's, so keys can be concatenated. A span is a range of keys. Rows are stored under these bytes, so
//! the encoding never changes.

use crate::syntax::Side;
use crate::{BAD_CURSOR, BAD_ORDER};
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use sdk::{Read, Result, Scan, Stored, Table, TableKey};
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};
use sha2::{Digest, Sha256};
use std::cmp::Ordering;
use wire::exact;

/// Only this many leading bytes of a string decide its order. A digest distinguishes longer strings.
const TEXT_BYTES_MAX: usize = 512;
const DIGEST_BYTES: usize = 16;

const NULL: u8 = 1;
const STRING: u8 = 2;
const NUMBER: u8 = 3;
const BOOL: u8 = 4;
const ARRAY: u8 = 5;
const OBJECT: u8 = 6;
const MISSING: u8 = 7;
const MOMENT: u8 = 8;

const BELOW_DOUBLE: [u8; 2] = [0, 0];
const ABOVE_DOUBLE: [u8; 2] = [0xff, 0xff];

/// Compares two numbers, which may be big integers. Returns `None` if either is not a number.
///
/// Integers are compared exactly. A big integer and a double are compared as doubles, because the double may be that
/// integer as an earlier release, or a client's JSON library, rounded it.
pub fn compare_numbers(a: &Value, b: &Value) -> Option<Ordering> {
    let order = exact::as_f64(a)?.partial_cmp(&exact::as_f64(b)?)?;
    if order.is_ne() || (a.is_f64() && b.is_object()) || (a.is_object() && b.is_f64()) {
        return Some(order);
    }
    Some(SortKey::of(Some(a)).cmp(&SortKey::of(Some(b))))
}

/// The whole key of a row, or a part of one.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SortKey(pub Vec<u8>);

impl TableKey for SortKey {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }
    fn read(bytes: &[u8]) -> Option<(SortKey, &[u8])> {
        Some((SortKey(bytes.to_vec()), &[]))
    }
}

impl SortKey {
    pub fn of(value: Option<&Value>) -> SortKey {
        if let Some(digits) = value.and_then(exact::digits) {
            return SortKey::big_integer(digits);
        }
        match value {
            None => SortKey(vec![MISSING]),
            Some(Value::Null) => SortKey(vec![NULL]),
            Some(Value::String(text)) => SortKey::text(text),
            Some(Value::Number(number)) => SortKey::number(number),
            Some(Value::Bool(yes)) => SortKey(vec![BOOL, u8::from(*yes)]),
            Some(array @ Value::Array(_)) => SortKey::closed(ARRAY, &array.to_string()),
            Some(object @ Value::Object(_)) => {
                let mut object = object.clone();
                object.sort_all_objects();
                SortKey::closed(OBJECT, &object.to_string())
            }
        }
    }

    pub fn text(text: &str) -> SortKey {
        SortKey::closed(STRING, text)
    }

    /// Encodes a number as the nearest double, followed by an integer's offset from that double. All i64, u64 and f64
    /// values therefore sort exactly relative to each other.
    pub fn number(number: &Number) -> SortKey {
        // Adding zero turns -0 into 0.
        let near = number.as_f64().unwrap_or_default() + 0.0;
        let off = number.as_i128().map_or(0, |whole| whole - near as i128);
        let mut key = SortKey::rounding_to(near);
        key.0.extend(((off + 0x8000) as u16).to_be_bytes());
        key
    }

    /// The common prefix of the keys of all numbers whose nearest double is `near`.
    fn rounding_to(near: f64) -> SortKey {
        let bits = if near < 0.0 { !near.to_bits() } else { near.to_bits() | 1 << 63 };
        // The capacity includes the offset that usually follows.
        let mut key = Vec::with_capacity(11);
        key.push(NUMBER);
        key.extend(bits.to_be_bytes());
        SortKey(key)
    }

    /// Encodes an integer beyond 64 bits as the nearest double, a marker for whether the integer is below or above it,
    /// the number of digits, and the digits. The two markers are offsets that [`SortKey::number`] never produces.
    fn big_integer(text: &str) -> SortKey {
        let near: f64 = text.parse().unwrap_or_default();
        let direction = if near < 0.0 { Direction::Descending } else { Direction::Ascending };
        let magnitude = |text: &str| {
            let digits = text.trim_start_matches('-').as_bytes();
            SortKey([&(digits.len() as u16).to_be_bytes()[..], digits].concat()).directed(direction)
        };
        let (exact, rounded) = (magnitude(text), magnitude(&format!("{near:.0}")));
        let side = if exact < rounded { BELOW_DOUBLE } else { ABOVE_DOUBLE };
        SortKey::rounding_to(near).then(&SortKey(side.to_vec())).then(&exact)
    }

    /// Encodes a time in nanoseconds since 1970. It has its own type tag, which no JSON value uses.
    pub fn moment(ns: i128) -> SortKey {
        SortKey([&[MOMENT][..], &(ns ^ i128::MIN).to_be_bytes()].concat())
    }

    /// Encodes a text without a terminator. UTF-8 has no byte above `f4`, so adding 1 to each byte leaves `00` and `fe`
    /// free as terminators.
    fn open(tag: u8, text: &str) -> SortKey {
        let start = &text.as_bytes()[..text.len().min(TEXT_BYTES_MAX)];
        let mut key = Vec::with_capacity(start.len() + 2);
        key.push(tag);
        key.extend(start.iter().map(|byte| byte.wrapping_add(1)));
        SortKey(key)
    }

    fn closed(tag: u8, text: &str) -> SortKey {
        let mut key = SortKey::open(tag, text);
        if text.len() <= TEXT_BYTES_MAX {
            key.0.push(0);
        } else {
            key.0.push(0xfe);
            key.0.extend(&Sha256::digest(text)[..DIGEST_BYTES]);
        }
        key
    }

    /// Returns whether this is the key of null or of a missing value.
    pub fn is_nothing(&self) -> bool {
        matches!(self.0[..], [NULL | MISSING])
    }

    /// Returns the length of the first value in concatenated keys of either direction, or `None` if it is malformed.
    #[doc(hidden)]
    pub fn first_value_bytes(keys: &[u8]) -> Option<usize> {
        let is_descending = *keys.first()? > MOMENT;
        let byte = |at: usize| keys.get(at).map(|byte| if is_descending { !byte } else { *byte });
        let bytes = match byte(0)? {
            NULL | MISSING => 1,
            BOOL => 2,
            NUMBER if [BELOW_DOUBLE, ABOVE_DOUBLE].contains(&[byte(9)?, byte(10)?]) => {
                // The number of digits is inverted for a negative integer.
                let digits = u16::from_be_bytes([byte(11)?, byte(12)?]);
                13 + usize::from(if byte(1)? < 0x80 { !digits } else { digits })
            }
            NUMBER => 11,
            STRING | ARRAY | OBJECT => {
                let end = (1..keys.len()).find(|at| matches!(byte(*at), Some(0 | 0xfe)))?;
                if byte(end)? == 0 { end + 1 } else { end + 1 + DIGEST_BYTES }
            }
            _ => return None,
        };
        (bytes <= keys.len()).then_some(bytes)
    }

    /// Given the first byte of a value's key, returns the keys without a value that precede and follow it.
    #[doc(hidden)]
    pub fn nothing_around(tag: u8) -> (u8, u8) {
        if tag > MOMENT { (!MISSING, !NULL) } else { (NULL, MISSING) }
    }

    pub fn then(&self, next: &SortKey) -> SortKey {
        SortKey([&self.0[..], &next.0].concat())
    }

    /// Returns a key that sorts in reverse if `direction` is descending. Applying this twice gives the original key.
    pub fn directed(mut self, direction: Direction) -> SortKey {
        if direction == Direction::Descending {
            self.0.iter_mut().for_each(|byte| *byte = !*byte);
        }
        self
    }

    /// The first key after all keys that begin with this one.
    pub fn end(&self) -> SortKey {
        let last = self.0.iter().rposition(|byte| *byte < 0xff).expect("a key starts with a type tag below 0xff");
        SortKey([&self.0[..last], &[self.0[last] + 1]].concat())
    }

    /// The cursor of a page that is sorted by `field` and ends with this key.
    pub fn cursor(&self, field: &str, direction: Direction) -> String {
        URL_SAFE_NO_PAD.encode(stamp(field, direction).then(self).0)
    }

    /// Decodes a cursor. An empty cursor gives the empty key, which sorts before all others.
    pub fn from_cursor(cursor: &str, field: &str, direction: Direction) -> Result<SortKey> {
        if cursor.is_empty() {
            return Ok(SortKey::default());
        }
        let bytes = URL_SAFE_NO_PAD.decode(cursor).unwrap_or_default();
        let key = bytes.strip_prefix(&stamp(field, direction).0[..]).map(|key| SortKey(key.to_vec()));
        key.ok_or_else(|| BAD_CURSOR.because("cursor: was not returned by a page with this sort order"))
    }
}

fn stamp(field: &str, direction: Direction) -> SortKey {
    SortKey(Sha256::digest(field)[..4].to_vec()).directed(direction)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Ascending,
    Descending,
}

impl Direction {
    /// Parses the `order` field of a request.
    pub fn named(order: &str) -> Result<Direction> {
        match order.to_ascii_lowercase().as_str() {
            "" | "asc" => Ok(Direction::Ascending),
            "desc" => Ok(Direction::Descending),
            _ => Err(BAD_ORDER.because(format!("invalid ordering: {order}"))),
        }
    }
}

/// The keys with `from ≤ key < to`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub from: SortKey,
    pub to: SortKey,
}

impl Span {
    /// The keys that begin with `key`.
    pub fn under(key: SortKey) -> Span {
        Span { to: key.end(), from: key }
    }

    /// Returns the key ranges of the other numbers that [`compare_numbers`] finds equal to `value`. The list is empty
    /// unless `value` is beyond the range of 64-bit integers.
    pub fn also_equal_to(value: &Value) -> Vec<Span> {
        match exact::as_f64(value) {
            Some(near) if value.is_object() => vec![Span::under(SortKey::of(Some(&near.into())))],
            Some(near) if value.is_f64() && (near <= i64::MIN as f64 || near >= u64::MAX as f64) => {
                let side = |side: [u8; 2]| Span::under(SortKey::rounding_to(near).then(&SortKey(side.to_vec())));
                vec![side(BELOW_DOUBLE), side(ABOVE_DOUBLE)]
            }
            _ => vec![],
        }
    }

    /// Returns the span of all JSON values, including the missing value.
    pub fn values() -> Span {
        Span { from: SortKey(vec![NULL]), to: SortKey(vec![MISSING + 1]) }
    }

    /// Returns the span of the strings that begin with `text`. Only the first `TEXT_BYTES_MAX` bytes are compared.
    pub fn beginning(text: &str) -> Span {
        Span::under(SortKey::open(STRING, text))
    }

    /// Returns the span of the values that have the same type as `key` and are less or greater than it, as `side`
    /// specifies. Long texts whose order relative to `key` cannot be determined from their keys are included in both
    /// cases.
    pub fn beside(mut key: SortKey, side: Side) -> Span {
        let is_long = key.0.len() > TEXT_BYTES_MAX + 2;
        if is_long {
            key.0.truncate(TEXT_BYTES_MAX + 2);
        }
        let all = Span::under(SortKey(key.0[..1].to_vec()));
        match side {
            Side::Below if !is_long => Span { to: key, ..all },
            Side::Above if !is_long => Span { from: key.end(), ..all },
            Side::Below | Side::AtMost => Span { to: key.end(), ..all },
            Side::Above | Side::AtLeast => Span { from: key, ..all },
        }
    }

    /// Returns this range with `prefix` prepended to both of its bounds.
    pub fn within(&self, prefix: &SortKey) -> Span {
        Span { from: prefix.then(&self.from), to: prefix.then(&self.to) }
    }

    /// Narrows the span to the keys that come after `key` in the given direction.
    pub fn pass(&mut self, key: &SortKey, direction: Direction) {
        match direction {
            Direction::Ascending if *key >= self.from => self.from = key.then(&SortKey(vec![0])),
            Direction::Descending if *key < self.to => self.to = key.clone(),
            _ => {}
        }
    }

    /// Returns a scan of the span's rows.
    pub fn scan<'a, V: Stored>(
        &self,
        rows: &'a impl Read,
        table: &'a Table<SortKey, V>,
        direction: Direction,
    ) -> Scan<'a, SortKey, V> {
        let scan = rows.scan(table).from(&self.from).before(&self.to);
        if direction == Direction::Descending { scan.backwards() } else { scan }
    }
}
