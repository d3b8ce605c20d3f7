//! Renders stack samples as a flame graph and as a table.

use std::cmp::Reverse;
use std::collections::BTreeMap;

const WIDTH: f64 = 1600.0;
const ROW: usize = 16;

/// A thread's name, followed by the functions on its stack, outermost first.
type Stack<'a> = Vec<&'a str>;

/// Parses the output of `perf script -F comm,ip,sym`. The stacks are sorted, so that those with a common prefix are
/// adjacent.
pub fn stacks(script: &str) -> Vec<Stack<'_>> {
    let mut stacks: Vec<_> = script.split("\n\n").filter_map(stack).collect();
    stacks.sort_unstable();
    stacks
}

fn stack(sample: &str) -> Option<Stack<'_>> {
    let mut lines = sample.trim().lines().map(str::trim);
    let mut stack = vec![lines.next()?];
    stack.extend(lines.rev().filter_map(|line| line.split_once(' ')).map(|(_, function)| function));
    Some(stack)
}

/// Returns a table of the functions that were executing in the most samples.
pub fn top(stacks: &[Stack<'_>]) -> String {
    let mut own = BTreeMap::<&str, usize>::new();
    for &function in stacks.iter().filter_map(|stack| stack.last()) {
        *own.entry(function).or_default() += 1;
    }
    let mut own: Vec<_> = own.into_iter().collect();
    own.sort_by_key(|&(_, samples)| Reverse(samples));
    let percent = |samples: usize| 100.0 * samples as f64 / stacks.len() as f64;
    let mut table = String::from("| % itself | % with callees | function |\n|--:|--:|---|");
    for (function, samples) in own.into_iter().take(25) {
        let within = stacks.iter().filter(|stack| stack.contains(&function)).count();
        table += &format!("\n| {:.1} | {:.1} | `{function:.140}` |", percent(samples), percent(within));
    }
    table
}

/// Renders a flame graph with callers above their callees. Hovering over a box shows its full name and its share of the
/// samples.
pub fn svg(stacks: &[Stack<'_>]) -> String {
    let height = ROW * stacks.iter().map(Vec::len).max().unwrap_or_default();
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' font-family='monospace' font-size='11'>\n"
    );
    draw(&mut svg, stacks, 0, 0.0, WIDTH / stacks.len() as f64);
    svg + "</svg>\n"
}

/// Draws the boxes at `depth` and below. All `stacks` have the same frames above `depth`, and each sample is `scale`
/// wide.
fn draw(svg: &mut String, stacks: &[Stack<'_>], depth: usize, mut x: f64, scale: f64) {
    for alike in stacks.chunk_by(|a, b| a.get(depth) == b.get(depth)) {
        let (width, y) = (alike.len() as f64 * scale, depth * ROW);
        if let Some(name) = alike[0].get(depth).filter(|_| width >= 0.5) {
            let hue = name.bytes().map(usize::from).sum::<usize>() % 55;
            let label: String = name.chars().take((width / 7.0) as usize).collect();
            *svg += &format!("<g><title>{} ({:.1} %)</title>", escaped(name), 100.0 * width / WIDTH);
            *svg += &format!("<rect x='{x:.1}' y='{y}' width='{width:.1}' height='15' fill='hsl({hue},90%,68%)'/>");
            *svg += &format!("<text x='{x:.1}' y='{}'>{}</text></g>\n", y + 11, escaped(&label));
            draw(svg, alike, depth + 1, x, scale);
        }
        x += width;
    }
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_callers_box_is_as_wide_as_all_its_callees_together() {
        let stacks = stacks("log \n\t 1f <A as B>::c\n\t 2e main\n\nlog \n\t 2f main\n\n");
        assert_eq!(stacks, [vec!["log", "main"], vec!["log", "main", "<A as B>::c"]]);
        assert!(top(&stacks).contains("| 50.0 | 100.0 | `main` |"));
        assert!(svg(&stacks).contains("&lt;A as B&gt;::c (50.0 %)</title><rect x='800.0' y='32' width='800.0'"));
    }
}
