//! SQLite's [mathematical functions](https://sqlite.org/lang_mathfunc.html), and `unicode_lower`.
//!
//! SQLite compiles its own only with a flag from the environment, which `cargo install` would not set. Each function
//! returns null for an argument that is not a number. SQLite turns a result of NaN into null.

use rusqlite::functions::{Context, FunctionFlags};
use rusqlite::types::{Type, Value, ValueRef};
use rusqlite::{Connection, Result, ffi};

const LOWERED_BYTES_MAX: usize = 4 << 20;

type Unary = fn(f64) -> f64;
type Binary = fn(f64, f64) -> f64;

/// These return an integer unchanged, because a double might not hold it.
const ROUNDING: &[(&str, Unary)] =
    &[("ceil", f64::ceil), ("ceiling", f64::ceil), ("floor", f64::floor), ("trunc", f64::trunc)];

const UNARY: &[(&str, Unary)] = &[
    ("acos", f64::acos),
    ("acosh", |x| c::acosh(x)),
    ("asin", f64::asin),
    ("asinh", |x| c::asinh(x)),
    ("atan", f64::atan),
    ("atanh", |x| c::atanh(x)),
    ("cos", f64::cos),
    ("cosh", f64::cosh),
    ("degrees", f64::to_degrees),
    ("exp", f64::exp),
    ("ln", |x| positive(x).ln()),
    ("log", |x| positive(x).log10()),
    ("log10", |x| positive(x).log10()),
    ("log2", |x| positive(x).log2()),
    ("radians", f64::to_radians),
    ("sin", f64::sin),
    ("sinh", f64::sinh),
    ("sqrt", f64::sqrt),
    ("tan", f64::tan),
    ("tanh", f64::tanh),
];

const BINARY: &[(&str, Binary)] = &[
    ("atan2", f64::atan2),
    ("log", |base, x| if base == 1.0 { f64::NAN } else { positive(x).log(positive(base)) }),
    ("mod", |x, y| x % y),
    ("pow", f64::powf),
    ("power", f64::powf),
];

/// Rust computes these with formulas of its own, whose last digit can differ from the C library's and so from SQLite's.
#[allow(unsafe_code)]
mod c {
    unsafe extern "C" {
        pub safe fn acosh(x: f64) -> f64;
        pub safe fn asinh(x: f64) -> f64;
        pub safe fn atanh(x: f64) -> f64;
    }
}

pub fn register(db: &Connection) -> Result<()> {
    let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    db.create_scalar_function("pi", 0, flags, |_| Ok(std::f64::consts::PI))?;
    for &(name, round) in ROUNDING {
        db.create_scalar_function(name, 1, flags, move |call| match call[0].numeric_type() {
            Type::Integer => call.get(0),
            _ => Ok(Value::from(number(call, 0).map(round))),
        })?;
    }
    for &(name, function) in UNARY {
        db.create_scalar_function(name, 1, flags, move |call| Ok(number(call, 0).map(function)))?;
    }
    for &(name, function) in BINARY {
        db.create_scalar_function(name, 2, flags, move |call| {
            Ok(number(call, 0).zip(number(call, 1)).map(|(x, y)| function(x, y)))
        })?;
    }
    db.create_scalar_function("unicode_lower", 1, flags, |call| match call.get_raw(0) {
        // No field is this long, and the copy would not count towards SQLite's memory.
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) if bytes.len() > LOWERED_BYTES_MAX => Err(out_of_memory()),
        ValueRef::Text(text) => Ok(Value::Text(String::from_utf8_lossy(text).to_lowercase())),
        _ => call.get(0),
    })?;
    Ok(())
}

/// Returns an argument if it is a number, or a text that spells one.
pub fn number(call: &mut Context<'_>, at: usize) -> Option<f64> {
    match call[at].numeric_type() {
        Type::Integer | Type::Real => call.get(at).ok(),
        _ => None,
    }
}

/// Returns the error of a function that needs too much memory outside SQLite.
pub fn out_of_memory() -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_TOOBIG), None)
}

fn positive(x: f64) -> f64 {
    if x > 0.0 { x } else { f64::NAN }
}
