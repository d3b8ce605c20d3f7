//! Formats the results as Markdown tables, an SVG chart and JSON.

use crate::load::Round;
use serde_json::{Value, json};

/// All rounds of a case with one number of workers.
pub struct Comparison {
    pub id: &'static str,
    pub what: &'static str,
    pub workers: usize,
    pub peer: String,
    /// Whether the peer gives the same durability guarantee as Commons, so that a ratio is meaningful.
    pub ranked: bool,
    /// The floor (the lowest acceptable value) and the goal for the ratio.
    pub target: Option<(f64, f64)>,
    /// The highest acceptable ratio of CPU time per call, and the goal. It takes the place of `target`.
    pub cpu_target: Option<(f64, f64)>,
    /// The rounds of Commons, followed by those of the peer.
    pub rounds: [Vec<Round>; 2],
}

/// A measurement of Commons alone, without a comparison.
pub struct Figure {
    pub id: &'static str,
    /// A description of the measurement, which begins with its unit.
    pub what: String,
    pub value: f64,
    /// The highest acceptable value, and the goal.
    pub target: Option<(f64, f64)>,
}

pub fn figure(id: &'static str, what: impl Into<String>, value: f64) -> Figure {
    Figure { id, what: what.into(), value, target: None }
}

impl Comparison {
    pub const HEAD: &str = "| id | work | workers | peer | Commons ops/s | peer ops/s | ratio | p99 ms, Commons : peer | CPU µs, Commons : peer | target |\n\
                            |---|---|--:|---|--:|--:|--:|--:|--:|---|";

    /// Returns the medians over the rounds, for Commons and for the peer.
    fn medians(&self, of: fn(&Round) -> f64) -> [f64; 2] {
        self.rounds.each_ref().map(|rounds| median(rounds.iter().map(of).collect()))
    }

    /// Returns the median throughputs. Only low ones, such as those of large files, keep decimals.
    fn rates(&self) -> [f64; 2] {
        self.medians(|round| round.commands_per_second)
            .map(|rate| if rate < 100.0 { rounded(rate) } else { rate.round() })
    }

    /// Returns the ratio of the median throughputs, and its spread: the range of the per-round ratios, as a fraction of
    /// that ratio.
    fn ratio(&self) -> Option<(f64, f64)> {
        let [ours, theirs] = self.medians(|round| round.commands_per_second);
        let each =
            self.rounds[0].iter().zip(&self.rounds[1]).map(|(a, b)| a.commands_per_second / b.commands_per_second);
        let (least, most) = each.fold((f64::MAX, f64::MIN), |(least, most), each| (least.min(each), most.max(each)));
        self.ranked.then_some((ours / theirs, (most - least) * theirs / ours))
    }

    fn verdict(&self, ratio: f64) -> String {
        if self.cpu_target.is_none() {
            return verdict(self.target, |aim| ratio >= aim);
        }
        let [ours, theirs] = self.medians(|round| round.store.as_secs_f64());
        format!("CPU {:.3} ×: {}", ours / theirs, verdict(self.cpu_target, |aim| ours / theirs <= aim))
    }

    pub fn line(&self) -> String {
        let Comparison { id, what, workers, peer, .. } = self;
        let [ours, theirs] = self.rates();
        let p99 = self.medians(|round| round.p99.as_secs_f64()).map(|s| format!("{:.1}", s * 1e3)).join(" : ");
        let cpu = self.medians(|round| round.store.as_secs_f64()).map(|s| format!("{:.0}", s * 1e6)).join(" : ");
        let (ratio, verdict) = match self.ratio() {
            Some((ratio, spread)) => (format!("{ratio:.2} ± {:.0} %", spread * 50.0), self.verdict(ratio)),
            None => (String::new(), "not ranked: the peer does not fsync".into()),
        };
        format!("| {id} | {what} | {workers} | {peer} | {ours} | {theirs} | {ratio} | {p99} | {cpu} | {verdict} |")
    }

    pub fn json(&self) -> Value {
        let [ours, theirs] = self.rates();
        let (ratio, spread) = self.ratio().map(|(ratio, spread)| (rounded(ratio), rounded(spread))).unzip();
        json!({
            "id": self.id, "writers": self.workers, "ours": ours, "peer": self.peer, "theirs": theirs, "ratio": ratio, "spread": spread,
            "p50_ms": self.medians(|round| rounded(round.p50.as_secs_f64() * 1e3)),
            "p99_ms": self.medians(|round| rounded(round.p99.as_secs_f64() * 1e3)),
            "device_flushes_per_second": self.medians(|round| round.flushes_per_second.unwrap_or(f64::NAN).round()),
            "store_cpu_us_a_command": self.medians(|round| rounded(round.store.as_secs_f64() * 1e6)),
            "writers_cpu_us_a_command": self.medians(|round| rounded(round.writers.as_secs_f64() * 1e6)),
            "machine_used_by_others": self.medians(|round| rounded(round.others)),
        })
    }
}

impl Figure {
    pub const HEAD: &str = "| id | value | measurement | target |\n|---|--:|---|---|";

    pub fn line(&self) -> String {
        format!(
            "| {} | {:.2} | {} | {} |",
            self.id,
            self.value,
            self.what,
            verdict(self.target, |aim| self.value <= aim)
        )
    }

    pub fn json(&self) -> Value {
        json!({"id": self.id, "what": self.what, "ours": rounded(self.value), "ratio": null})
    }
}

fn verdict(target: Option<(f64, f64)>, reaches: impl Fn(f64) -> bool) -> String {
    match target {
        None => String::new(),
        Some((_, goal)) if reaches(goal) => format!("goal {goal} met"),
        Some((floor, goal)) if reaches(floor) => format!("floor {floor} met, goal {goal} missed"),
        Some((floor, _)) => format!("**floor {floor} missed**"),
    }
}

/// A bar for each ratio, on a logarithmic scale around 1.
pub fn svg(all: &[Comparison]) -> String {
    const EVEN: f64 = 560.0;
    let ratios: Vec<_> = all.iter().filter_map(|of| Some((of, of.ratio()?.0))).collect();
    let height = 44 + 22 * ratios.len();
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='820' height='{height}' font-family='sans-serif' font-size='13'>\n\
         <rect width='820' height='{height}' fill='#fff'/>\n\
         <text x='{EVEN}' y='20' text-anchor='middle'>← slower · Commons ÷ peer · faster →</text>\n"
    );
    for ((of, ratio), y) in ratios.into_iter().zip((48..).step_by(22)) {
        let end = EVEN + (50.0 * ratio.log2()).clamp(-200.0, 200.0);
        let (from, to, colour) = if ratio < 1.0 { (end, EVEN, "#c2410c") } else { (EVEN, end, "#0369a1") };
        svg += &format!("<text x='8' y='{y}'>{}, {} workers, against {}</text>", of.what, of.workers, of.peer);
        svg += &format!("<rect x='{from:.0}' y='{}' width='{:.0}' height='15' fill='{colour}'/>", y - 12, to - from);
        svg += &format!("<text x='{:.0}' y='{y}'>{ratio:.2} ×</text>\n", to + 6.0);
    }
    svg + "</svg>\n"
}

pub fn rounded(value: f64) -> f64 {
    (value * 1e3).round() / 1e3
}

pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    let middle = values.len() / 2;
    if values.len() % 2 == 1 { values[middle] } else { (values[middle - 1] + values[middle]) / 2.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_ratios_of_medians_and_unranked_peers_get_no_ratio() {
        let round = |commands_per_second| Round { commands_per_second, ..Round::default() };
        let rounds = [[900.0, 500.0, 700.0], [1000.0; 3]].map(|rates| rates.map(round).to_vec());
        let of = Comparison {
            id: "w1",
            what: "",
            workers: 64,
            peer: "redis".into(),
            ranked: true,
            target: Some((0.8, 1.0)),
            cpu_target: None,
            rounds,
        };
        assert_eq!((&of.json()["ratio"], &of.json()["spread"]), (&json!(0.7), &json!(0.571)));
        assert!(of.line().contains("floor 0.8 missed"));
        assert_eq!(Comparison { ranked: false, ..of }.json()["ratio"], Value::Null);
    }
}
