//! The position of an export, which reads one group after another.

use sdk::runtime::cursor;
use sdk::{Bytes, Error};
use serde::{Deserialize, Serialize};
use wire::endpoint::{decode, encode};

/// The rows that an export has yet to read. A regrouping splits each group into consecutive ones, so a position stays
/// valid: all successors of the current group continue at its key.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Position {
    groups: usize,
    /// The current group, counted from 0.
    nth: usize,
    /// The groups before each of these numbers start at its key. The lowest number is last, and counts.
    starts: Vec<(usize, Bytes)>,
}

impl Position {
    /// Reads a cursor, in a cluster that now has this number of groups.
    pub(super) fn of_cursor(given: &str, groups: usize) -> Result<Position, Error> {
        if given.is_empty() {
            return Ok(Position { groups, nth: 0, starts: vec![] });
        }
        let read: Position = decode(&cursor::read(given)?).map_err(|_| cursor::foreign())?;
        let is_valid = read.nth < read.groups && read.starts.iter().all(|(end, _)| *end <= read.groups);
        if !is_valid || !groups.is_multiple_of(read.groups) {
            return Err(cursor::foreign());
        }
        let factor = groups / read.groups;
        let starts = read.starts.into_iter().map(|(end, key)| (end * factor, key)).collect();
        Ok(Position { groups, nth: read.nth * factor, starts })
    }

    /// Returns the cursor, which is empty after the last group.
    pub(super) fn cursor(&self) -> Result<String, Error> {
        Ok(if self.is_end() { String::new() } else { cursor::write(&encode(self)?) })
    }

    pub(super) fn is_end(&self) -> bool {
        self.nth == self.groups
    }

    /// Returns the current group, and the key at which it continues.
    pub(super) fn current(&self) -> (usize, Bytes) {
        (self.nth, self.starts.last().map(|(_, key)| key.clone()).unwrap_or_default())
    }

    /// Continues at the key `next` of the current group, or in the next group.
    pub(super) fn advance(&mut self, next: Option<Bytes>) {
        self.starts.retain(|(end, _)| *end > self.nth + 1);
        match next {
            Some(key) => self.starts.push((self.nth + 1, key)),
            None => self.nth += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_regroupings_each_successor_continues_where_its_predecessor_was() {
        let key = |text: &str| Bytes(text.into());
        let mut position = Position::of_cursor("", 2).unwrap();
        position.advance(Some(key("c")));
        let mut position = Position::of_cursor(&position.cursor().unwrap(), 4).unwrap();
        position.advance(Some(key("m")));
        let cursor = position.cursor().unwrap();
        assert!(Position::of_cursor(&cursor, 6).is_err() && Position::of_cursor(&cursor, 2).is_err());
        let (mut position, mut visited) = (Position::of_cursor(&cursor, 8).unwrap(), vec![]);
        while !position.is_end() {
            visited.push(position.current());
            position.advance(None);
        }
        let expected: Vec<_> = ["m", "m", "c", "c", "", "", "", ""].map(key).into_iter().enumerate().collect();
        assert_eq!((visited, position.cursor().unwrap()), (expected, String::new()));
    }
}
