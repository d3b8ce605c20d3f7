//! Draws a log-log plot as SVG.

use std::fmt::Write;

pub struct Series {
    pub name: &'static str,
    pub points: Vec<(f64, f64)>,
}

const WIDTH: f64 = 760.0;
const HEIGHT: f64 = 420.0;
const LEFT: f64 = 60.0;
const TOP: f64 = 40.0;
/// The x coordinate at which the lines end and their labels begin.
const RIGHT: f64 = 540.0;
const BOTTOM: f64 = 380.0;
const COLOURS: [&str; 4] = ["#2563eb", "#d97706", "#059669", "#9ca3af"];

/// Returns the exponents of the powers of ten that enclose all positive values.
fn decades(values: impl Iterator<Item = f64>) -> (i32, i32) {
    let (mut low, mut high) = (i32::MAX, i32::MIN);
    for value in values.filter(|value| *value > 0.0) {
        low = low.min(value.log10().floor() as i32);
        high = high.max(value.log10().ceil() as i32);
    }
    if low < high { (low, high) } else { (low.min(0), low.min(0) + 1) }
}

pub fn draw(title: &str, lines: &[Series]) -> String {
    let points = || lines.iter().flat_map(|line| &line.points);
    let (x_decades, y_decades) = (decades(points().map(|(x, _)| *x)), decades(points().map(|(_, y)| *y)));
    let place = |value: f64, (low, high): (i32, i32), from: f64, to: f64| {
        from + (value.log10() - f64::from(low)) / f64::from(high - low) * (to - from)
    };
    let x = |value: f64| place(value, x_decades, LEFT, RIGHT);
    let y = |value: f64| place(value, y_decades, BOTTOM, TOP);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" font-family=\"sans-serif\" font-size=\"12\">\n\
         <rect width=\"{WIDTH}\" height=\"{HEIGHT}\" fill=\"#fff\"/>\n<text x=\"{LEFT}\" y=\"22\" font-size=\"15\">{title}</text>\n"
    );
    for decade in y_decades.0..=y_decades.1 {
        let at = y(10f64.powi(decade));
        let _ = writeln!(
            svg,
            "<path d=\"M{LEFT} {at:.1}H{RIGHT}\" stroke=\"#e5e7eb\"/><text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">{}</text>",
            LEFT - 6.0,
            at + 4.0,
            short(decade)
        );
    }
    for decade in x_decades.0..=x_decades.1 {
        let at = x(10f64.powi(decade));
        let _ = writeln!(
            svg,
            "<path d=\"M{at:.1} {TOP}V{BOTTOM}\" stroke=\"#e5e7eb\"/><text x=\"{at:.1}\" y=\"{:.1}\" text-anchor=\"middle\">{}</text>",
            BOTTOM + 18.0,
            short(decade)
        );
    }
    for (line, colour) in lines.iter().zip(COLOURS.iter().cycle()) {
        let path: Vec<String> = line.points.iter().map(|(a, b)| format!("{:.1} {:.1}", x(*a), y(*b))).collect();
        let _ = writeln!(svg, "<path d=\"M{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2\"/>", path.join("L"));
        if let Some((a, b)) = line.points.last() {
            let _ = writeln!(
                svg,
                "<text x=\"{:.1}\" y=\"{:.1}\" fill=\"{colour}\">{}</text>",
                x(*a) + 8.0,
                y(*b) + 4.0,
                line.name
            );
        }
    }
    svg.push_str("</svg>\n");
    svg
}

/// Formats a power of ten as a short label.
fn short(decade: i32) -> String {
    match decade {
        0..=2 => format!("{}", 10i64.pow(decade as u32)),
        3..=5 => format!("{}k", 10i64.pow(decade as u32 - 3)),
        6..=8 => format!("{}M", 10i64.pow(decade as u32 - 6)),
        _ => format!("1e{decade}"),
    }
}
