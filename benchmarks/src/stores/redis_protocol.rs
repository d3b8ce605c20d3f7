//! Encodes the commands of Redis, and reads its replies.

use super::exchange::find;
use anyhow::{Context, Result, ensure};
use std::io::Write;

pub fn encode(out: &mut Vec<u8>, words: &[&str]) -> Result<()> {
    write!(out, "*{}\r\n", words.len())?;
    for word in words {
        write!(out, "${}\r\n{word}\r\n", word.len())?;
    }
    Ok(())
}

/// Checks the reply to a `SET`.
pub fn stored(reply: &[u8]) -> Result<()> {
    ensure!(reply == b"+OK\r\n", "SET answered {}", String::from_utf8_lossy(reply));
    Ok(())
}

/// Returns the text in the reply to a `GET`.
pub fn value(reply: &[u8]) -> Result<String> {
    ensure!(reply.starts_with(b"$"), "GET answered {}", String::from_utf8_lossy(reply));
    let start = find(reply, b"\r\n").context("the reply has no line ending")? + 2;
    Ok(String::from_utf8(reply[start..reply.len() - 2].to_vec())?)
}

/// Returns the length of a one-line reply, or `None` if it is not complete yet.
pub fn line(input: &[u8]) -> Result<Option<usize>> {
    Ok(find(input, b"\r\n").map(|end| end + 2))
}

/// Returns the length of a bulk string reply, or `None` if it is not complete yet.
pub fn bulk(input: &[u8]) -> Result<Option<usize>> {
    let Some(end) = find(input, b"\r\n") else { return Ok(None) };
    let text = std::str::from_utf8(&input[..end])?;
    let length = text.strip_prefix('$').with_context(|| format!("Redis answered {text}"))?;
    let length: usize = length.parse().with_context(|| format!("there is no such key: {text}"))?;
    let all = end + 2 + length + 2;
    Ok((input.len() >= all).then_some(all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_complete_only_once_their_last_byte_has_arrived() {
        let reply = b"$5\r\nhello\r\n";
        assert_eq!(bulk(reply).unwrap(), Some(reply.len()));
        assert!((0..reply.len()).all(|end| bulk(&reply[..end]).unwrap().is_none()));
        assert_eq!((line(b"+OK\r\n").unwrap(), line(b"+OK\r").unwrap()), (Some(5), None));
        assert!(bulk(b"$-1\r\n").is_err() && bulk(b"-ERR no\r\n").is_err());
    }
}
