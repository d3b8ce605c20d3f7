//! The position of the sun, by the low-accuracy formulas in chapter 25 of Jean Meeus, *Astronomical Algorithms*.
//!
//! Angles are in degrees. Instants are in days since noon UTC on 2000-01-01.

use service_support_geo::LatLng;

fn sin(degrees: f64) -> f64 {
    degrees.to_radians().sin()
}

fn cos(degrees: f64) -> f64 {
    degrees.to_radians().cos()
}

struct Position {
    declination: f64,
    /// How far the sun is ahead of mean time, in days.
    equation_of_time: f64,
}

fn position(instant: f64) -> Position {
    let centuries = instant / 36_525.0;
    let mean_longitude = 280.46646 + 36_000.769_83 * centuries;
    let anomaly = 357.52911 + 35_999.050_29 * centuries;
    let centre = (1.914602 - 0.004817 * centuries) * sin(anomaly)
        + 0.019993 * sin(2.0 * anomaly)
        + 0.000289 * sin(3.0 * anomaly);
    let lunar_node = 125.04 - 1934.136 * centuries;
    let nutation = -0.00478 * sin(lunar_node);
    let longitude = mean_longitude + centre - 0.00569 + nutation;
    let obliquity = 23.439291 - 0.0130042 * centuries + 0.00256 * cos(lunar_node);
    let right_ascension = (cos(obliquity) * sin(longitude)).atan2(cos(longitude)).to_degrees();
    let turns = (mean_longitude - 0.0057183 + nutation * cos(obliquity) - right_ascension) / 360.0;
    let declination = (sin(obliquity) * sin(longitude)).asin().to_degrees();
    Position { declination, equation_of_time: turns - turns.round() }
}

/// The course of the sun over one day at one place.
pub struct SolarDay {
    pub latitude: f64,
    /// Midnight UTC at the start of this date.
    pub start: f64,
    /// The instant at which the sun is highest.
    pub noon: f64,
    mean_noon: f64,
}

impl SolarDay {
    /// Returns the day whose noon is nearest to `instant`.
    pub fn around(instant: f64, LatLng(latitude, longitude): LatLng) -> SolarDay {
        let day = (instant + longitude / 360.0).round();
        let mean_noon = day - longitude / 360.0;
        SolarDay { latitude, start: day - 0.5, noon: mean_noon - position(mean_noon).equation_of_time, mean_noon }
    }

    /// Returns when the sun rises through this altitude, if it does.
    pub fn morning(&self, altitude: f64) -> Option<f64> {
        self.crossing(altitude, -1.0)
    }

    /// Returns when the sun sinks through this altitude, if it does.
    pub fn evening(&self, altitude: f64) -> Option<f64> {
        self.crossing(altitude, 1.0)
    }

    /// Returns the instant at which a pole's shadow is longer than its shortest shadow by `lengths` times the pole's
    /// height. The shortest shadow is computed from the sun's declination at `reference`.
    pub fn shadow(&self, lengths: f64, reference: f64) -> Option<f64> {
        let zenith_angle =
            Some((position(reference).declination - self.latitude).abs()).filter(|angle| *angle < 90.0)?;
        self.evening((lengths + zenith_angle.to_radians().tan()).recip().atan().to_degrees())
    }

    fn crossing(&self, altitude: f64, side: f64) -> Option<f64> {
        // Each iteration refines the time, using the sun's position at the time that the previous iteration found.
        (0..4).try_fold(self.noon, |instant, _| {
            let Position { declination, equation_of_time } = position(instant);
            let cosine =
                (sin(altitude) - sin(self.latitude) * sin(declination)) / (cos(self.latitude) * cos(declination));
            (cosine.abs() <= 1.0).then(|| self.mean_noon - equation_of_time + side * cosine.acos().to_degrees() / 360.0)
        })
    }
}
