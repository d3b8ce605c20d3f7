//! Geometry on a spherical earth. The surface is divided into cells of less than a centimetre, each named by a 64-bit
//! geohash.

use crate::api::{Bounds, Point};
use std::ops::RangeInclusive;

const EARTH_RADIUS_M: f64 = 6_371_008.8;
const STEPS: f64 = (1_u64 << 32) as f64;

/// Returns the great-circle distance. Vincenty's formula for a sphere gives the same result as the haversine, without
/// its rounding errors near the antipode.
pub fn metres(a: &Point, b: &Point) -> f64 {
    let ((sin_a, cos_a), (sin_b, cos_b)) = (a.latitude.to_radians().sin_cos(), b.latitude.to_radians().sin_cos());
    let (sin, cos) = (b.longitude - a.longitude).to_radians().sin_cos();
    let across = (cos_b * sin).hypot(cos_a * sin_b - sin_a * cos_b * cos);
    EARTH_RADIUS_M * across.atan2(sin_a * sin_b + cos_a * cos_b * cos)
}

/// Returns the geohash, which interleaves the bits of longitude and latitude. It is part of stored keys and must not
/// change.
pub fn cell(point: &Point) -> u64 {
    let spread =
        |share: f64| (0..32).map(|bit| (u64::from((share * STEPS) as u32) >> bit & 1) << (2 * bit)).sum::<u64>();
    spread((point.longitude + 180.0) / 360.0) << 1 | spread((point.latitude + 90.0) / 180.0)
}

impl Bounds {
    /// Returns the bounding box of a range of cells that share a geohash prefix. The box is widened by one cell on each
    /// side to allow for rounding.
    pub(super) fn of_cells(cells: &RangeInclusive<u64>) -> Bounds {
        let steps = |bits: u64| (0..32).map(|bit| (bits >> (2 * bit) & 1) << bit).sum::<u64>() as f64;
        let degrees = |bits, beyond, all: f64| (steps(bits) + beyond) / STEPS * all - all / 2.0;
        let (first, last) = (*cells.start(), *cells.end());
        Bounds {
            south: degrees(first, -1.0, 180.0),
            west: degrees(first >> 1, -1.0, 360.0),
            north: degrees(last, 2.0, 180.0),
            east: degrees(last >> 1, 2.0, 360.0),
        }
    }

    pub(super) fn of_point(point: &Point) -> Bounds {
        Bounds { south: point.latitude, west: point.longitude, north: point.latitude, east: point.longitude }
    }

    pub(super) fn around(corners: &[Point]) -> Option<Bounds> {
        corners.iter().map(Bounds::of_point).reduce(|a, b| Bounds {
            south: a.south.min(b.south),
            west: a.west.min(b.west),
            north: a.north.max(b.north),
            east: a.east.max(b.east),
        })
    }

    pub(super) fn middle(&self) -> Point {
        let longitude = self.west.midpoint(self.east) + if self.west > self.east { 180.0 } else { 0.0 };
        Point { latitude: self.south.midpoint(self.north), longitude, timestamp: 0 }
    }

    /// Returns an upper bound on the distance from the box's middle to any point in it: the path along a parallel and
    /// then along a meridian.
    pub(super) fn reach_metres(&self) -> f64 {
        let along = (self.east - self.west) * self.middle().latitude.to_radians().cos();
        EARTH_RADIUS_M * (along + self.north - self.south).to_radians() / 2.0
    }

    /// Returns whether two boxes overlap. `other` must not cross the antimeridian.
    pub(super) fn meets(&self, other: &Bounds) -> bool {
        let (from_west, to_east) = (other.east >= self.west, other.west <= self.east);
        let sideways = if self.west > self.east { from_west || to_east } else { from_west && to_east };
        sideways && other.north >= self.south && other.south <= self.north
    }
}

/// A point is inside a polygon if an odd number of edges lie to its east.
pub fn encloses(corners: &[Point], point: &Point) -> bool {
    let is_east = |(a, b): &(&Point, &Point)| {
        let share = (point.latitude - a.latitude) / (b.latitude - a.latitude);
        (a.latitude > point.latitude) != (b.latitude > point.latitude)
            && point.longitude < a.longitude + share * (b.longitude - a.longitude)
    };
    corners.iter().zip(corners.iter().cycle().skip(1)).filter(is_east).count() % 2 == 1
}
