//! Arithmetic on decimal numbers with `+`, `-`, `*`, `/`, `^` and parentheses.

use rust_decimal::Decimal;

const DEPTH_MAX: u32 = 32;

/// Evaluates `text`. Returns `None` if it is not a calculation or has no result.
pub fn answer(text: &str) -> Option<String> {
    let expression = text.trim_end_matches(['=', ' ']).replace(['×', 'x'], "*").replace('÷', "/").replace('−', "-");
    // Text such as `1984`, `9/11` and `1914-1918` is a topic and not a calculation, unless it ends with `=`.
    let is_name = ['/', '-'].iter().any(|sign| text.chars().all(|c| c.is_ascii_digit() || c == '.' || c == *sign));
    let mut parser = Parser { rest: &expression };
    let value = parser.sum(0).filter(|_| parser.rest.trim().is_empty() && !is_name)?;
    // The last few of the 28 significant digits contain rounding errors from divisions.
    let value = if value.is_integer() { value } else { value.round_dp(20) };
    Some(value.normalize().to_string())
}

struct Parser<'a> {
    rest: &'a str,
}

impl Parser<'_> {
    /// Consumes the next character if it is one of `signs`.
    fn take(&mut self, signs: &str) -> Option<char> {
        let mut chars = self.rest.trim_start().chars();
        let sign = chars.next().filter(|sign| signs.contains(*sign))?;
        self.rest = chars.as_str();
        Some(sign)
    }

    fn sum(&mut self, depth: u32) -> Option<Decimal> {
        let mut value = self.product(depth)?;
        while let Some(sign) = self.take("+-") {
            let term = self.product(depth)?;
            value = if sign == '+' { value.checked_add(term)? } else { value.checked_sub(term)? };
        }
        Some(value)
    }

    fn product(&mut self, depth: u32) -> Option<Decimal> {
        let mut value = self.power(depth)?;
        while let Some(sign) = self.take("*/") {
            let factor = self.power(depth)?;
            value = if sign == '*' { value.checked_mul(factor)? } else { value.checked_div(factor)? };
        }
        Some(value)
    }

    fn power(&mut self, depth: u32) -> Option<Decimal> {
        let depth = Some(depth + 1).filter(|depth| *depth < DEPTH_MAX)?;
        if self.take("-").is_some() {
            return Some(-self.power(depth)?);
        }
        let base = self.operand(depth)?;
        if self.take("^").is_none() {
            return Some(base);
        }
        let exponent = i8::try_from(self.power(depth).filter(Decimal::is_integer)?).ok()?;
        let power = (0..exponent.unsigned_abs()).try_fold(Decimal::ONE, |power, _| power.checked_mul(base))?;
        if exponent < 0 { Decimal::ONE.checked_div(power) } else { Some(power) }
    }

    fn operand(&mut self, depth: u32) -> Option<Decimal> {
        if self.take("(").is_some() {
            let value = self.sum(depth)?;
            return self.take(")").map(|_| value);
        }
        let text = self.rest.trim_start();
        let (number, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
        self.rest = rest;
        number.parse().ok()
    }
}
