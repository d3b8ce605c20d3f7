//! The two day fields of a cron expression, and the dates that they match.

use super::Set;
use jiff::civil::{Date, Weekday};

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Days {
    pub(super) of_month: DayField,
    pub(super) of_week: DayField,
}

/// The items of one day field.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct DayField {
    pub(super) numbers: Set,
    pub(super) relative: Vec<RelativeDay>,
}

/// A day whose number depends on the month. Days of the week count from Sunday as 0.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum RelativeDay {
    /// `L` or `L-2`: this many days before the last day.
    BeforeLast(i8),
    /// `15W`: the day from Monday to Friday that is nearest to this one, within the same month.
    NearestWorkday(i8),
    /// `LW`: the last day from Monday to Friday.
    LastWorkday,
    /// `FRIL`: the last occurrence of this day of the week.
    Last(i8),
    /// `FRI#2`: the nth occurrence of a day of the week.
    Nth { weekday: i8, nth: i8 },
}

impl Days {
    pub(super) fn has(&self, date: Date) -> bool {
        let of_month = self.of_month.has(date.day(), date);
        let of_week = self.of_week.has(date.weekday().to_sunday_zero_offset(), date);
        if self.of_month.numbers.any || self.of_week.numbers.any { of_month && of_week } else { of_month || of_week }
    }
}

impl DayField {
    fn has(&self, number: i8, date: Date) -> bool {
        self.numbers.has(number) || self.relative.iter().any(|day| day.is(date))
    }
}

impl RelativeDay {
    fn is(self, date: Date) -> bool {
        let (day, last) = (date.day(), date.days_in_month());
        let is_weekday = |weekday| date.weekday().to_sunday_zero_offset() == weekday;
        match self {
            RelativeDay::BeforeLast(days) => day == last - days,
            RelativeDay::NearestWorkday(target) => nearest_workday(date, target) == Some(day),
            RelativeDay::LastWorkday => nearest_workday(date, last) == Some(day),
            RelativeDay::Last(weekday) => is_weekday(weekday) && day + 7 > last,
            RelativeDay::Nth { weekday, nth } => is_weekday(weekday) && (day + 6) / 7 == nth,
        }
    }
}

/// Returns `None` if the month of `date` has no day `target`.
fn nearest_workday(date: Date, target: i8) -> Option<i8> {
    Some(match Date::new(date.year(), date.month(), target).ok()?.weekday() {
        Weekday::Saturday if target == 1 => 3,
        Weekday::Saturday => target - 1,
        Weekday::Sunday if target == date.days_in_month() => target - 2,
        Weekday::Sunday => target + 1,
        _ => target,
    })
}
