//! SQLite's [percentile functions](https://sqlite.org/percentile.html), which it too compiles only with a flag.

use super::failure::Result;
use crate::functions::{number, out_of_memory};
use rusqlite::Connection;
use rusqlite::functions::{Aggregate, Context, FunctionFlags, WindowAggregate};
use rusqlite::types::ValueRef;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// By how much the fractions of a group's rows may differ.
const FRACTION_TOLERANCE: f64 = 0.001;

struct Percentile {
    name: &'static str,
    /// The second argument that selects the greatest value. The median has no such argument.
    scale: Option<f64>,
    between: Between,
    /// How many more values all groups of the query may hold.
    room: Arc<AtomicUsize>,
}

/// The result for a position between two values.
enum Between {
    Interpolated,
    Lower,
}

struct Group {
    fraction: f64,
    values: Vec<f64>,
    /// A window keeps its values sorted once it has given a result.
    is_sorted: bool,
}

/// Adds the functions. They hold at most `bytes_max` of values together, which SQLite's own limit does not count.
pub fn register(db: &Connection, bytes_max: u64) -> Result<()> {
    let room = Arc::new(AtomicUsize::new(bytes_max as usize / size_of::<f64>()));
    for (name, scale, between) in [
        ("median", None, Between::Interpolated),
        ("percentile", Some(100.0), Between::Interpolated),
        ("percentile_cont", Some(1.0), Between::Interpolated),
        ("percentile_disc", Some(1.0), Between::Lower),
    ] {
        let arguments = if scale.is_some() { 2 } else { 1 };
        let function = Percentile { name, scale, between, room: room.clone() };
        db.create_window_function(name, arguments, FunctionFlags::SQLITE_UTF8, function)?;
    }
    Ok(())
}

impl Percentile {
    fn fraction(&self, call: &mut Context<'_>) -> rusqlite::Result<f64> {
        let Some(scale) = self.scale else { return Ok(0.5) };
        let fraction = number(call, 1).map(|given| given / scale).filter(|fraction| (0.0..=1.0).contains(fraction));
        fraction.ok_or_else(|| self.bad_fraction(&format!("between 0.0 and {scale:.1}")))
    }

    fn bad_fraction(&self, rule: &str) -> rusqlite::Error {
        refusal(format!("the fraction argument to {}() is not {rule}", self.name))
    }

    fn input(&self, call: &Context<'_>) -> rusqlite::Result<Option<f64>> {
        match call.get_raw(0) {
            ValueRef::Text(_) | ValueRef::Blob(_) => Err(refusal(format!("input to {}() is not numeric", self.name))),
            ValueRef::Real(real) if real.is_infinite() => Err(refusal(format!("Inf input to {}()", self.name))),
            _ => call.get(0),
        }
    }
}

fn refusal(message: String) -> rusqlite::Error {
    rusqlite::Error::UserFunctionError(message.into())
}

impl Group {
    fn sort(&mut self) {
        if !self.is_sorted {
            self.values.sort_unstable_by(f64::total_cmp);
            self.is_sorted = true;
        }
    }
}

impl Aggregate<Group, Option<f64>> for Percentile {
    fn init(&self, call: &mut Context<'_>) -> rusqlite::Result<Group> {
        Ok(Group { fraction: self.fraction(call)?, values: vec![], is_sorted: false })
    }

    fn step(&self, call: &mut Context<'_>, group: &mut Group) -> rusqlite::Result<()> {
        if (self.fraction(call)? - group.fraction).abs() > FRACTION_TOLERANCE {
            return Err(self.bad_fraction("the same for all input rows"));
        }
        let Some(value) = self.input(call)? else { return Ok(()) };
        self.room.store(self.room.load(Relaxed).checked_sub(1).ok_or_else(out_of_memory)?, Relaxed);
        let at = if group.is_sorted { group.values.partition_point(|held| *held <= value) } else { group.values.len() };
        group.values.insert(at, value);
        Ok(())
    }

    fn finalize(&self, _: &mut Context<'_>, mut group: Option<Group>) -> rusqlite::Result<Option<f64>> {
        self.room.fetch_add(group.as_ref().map_or(0, |group| group.values.len()), Relaxed);
        self.value(group.as_mut())
    }
}

impl WindowAggregate<Group, Option<f64>> for Percentile {
    fn value(&self, group: Option<&mut Group>) -> rusqlite::Result<Option<f64>> {
        let Some(group) = group.filter(|group| !group.values.is_empty()) else { return Ok(None) };
        group.sort();
        let position = group.fraction * (group.values.len() - 1) as f64;
        let (lower, upper) = (group.values[position as usize], group.values[position.ceil() as usize]);
        Ok(Some(match self.between {
            Between::Interpolated => (1.0 - position.fract()) * lower + position.fract() * upper,
            Between::Lower => lower,
        }))
    }

    fn inverse(&self, call: &mut Context<'_>, group: &mut Group) -> rusqlite::Result<()> {
        let Some(value) = self.input(call)? else { return Ok(()) };
        group.sort();
        let at = group.values.partition_point(|held| *held < value);
        if group.values.get(at) == Some(&value) {
            group.values.remove(at);
            self.room.fetch_add(1, Relaxed);
        }
        Ok(())
    }
}
