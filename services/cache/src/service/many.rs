//! GetMany and SetMany. Each key is handled by a separate call, so each succeeds or fails by itself.

use crate::api::*;
use sdk::prelude::*;
use std::collections::BTreeSet;

/// The most bytes of values in one response.
const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The number of values that are read concurrently. Each can have up to a megabyte.
const CONCURRENT_READS: usize = 16;

pub async fn get_many(cx: Cx, req: GetManyRequest) -> Result<GetManyResponse> {
    let reads: Vec<GetRequest> = req.keys.into_iter().map(|key| GetRequest { key }).collect();
    let full = || ANSWER_FULL.because("the earlier values fill the response: request this key separately");
    let (mut results, mut bytes) = (Vec::with_capacity(reads.len()), 0);
    for reads in reads.chunks(CONCURRENT_READS) {
        let answers = if bytes > RESPONSE_BYTES_MAX { vec![] } else { cx.call_all(reads).await };
        let answers = answers.into_iter().map(Some).chain(std::iter::repeat_with(|| None));
        results.extend(reads.iter().zip(answers).map(|(read, answer)| {
            bytes += answer.as_ref().map_or(0, |answer| answer.as_ref().map_or(0, |found| found.value.len()));
            let answer = answer.filter(|_| bytes <= RESPONSE_BYTES_MAX).unwrap_or_else(|| Err(full()));
            let key = read.key.clone();
            match answer {
                Ok(GetResponse { key, value, ttl, version }) => Found { key, value, ttl, version, error: None },
                Err(error) => Found { key, error: Some(error.into()), ..Found::default() },
            }
        }));
    }
    Ok(GetManyResponse { results })
}

pub async fn set_many(cx: Cx, req: SetManyRequest) -> Result<SetManyResponse> {
    let mut keys = BTreeSet::new();
    if let Some(n) = req.entries.iter().position(|entry| !keys.insert(&entry.key)) {
        return Err(KEY_TWICE.because(format!("entries[{n}].key: appears twice in the request")));
    }
    let answers = cx.call_all(&req.entries).await.into_iter();
    let results = answers.zip(req.entries).map(|(answer, SetRequest { key, .. })| match answer {
        Ok(SetResponse { version, .. }) => Kept { key, version, error: None },
        Err(error) => Kept { key, version: 0, error: Some(error.into()) },
    });
    Ok(SetManyResponse { results: results.collect() })
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        let outcome = match error.outcome {
            wire::Outcome::NotRun => "not_run",
            wire::Outcome::Ran => "ran",
            wire::Outcome::Unknown => "unknown",
        };
        Failed {
            code: error.code.into(),
            reason: error.reason.into_owned(),
            detail: error.detail,
            outcome: outcome.into(),
        }
    }
}
