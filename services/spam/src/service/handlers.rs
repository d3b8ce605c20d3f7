//! The handlers that classify and train. A message is parsed in the CPU pool, and only its sender and hashed words are
//! sent to the account's filter.

use super::mail::Mail;
use super::rules::{self, AUTH_FAILED, DECEIT, Hit};
use super::{bayes, commands};
use crate::api::*;
use sdk::prelude::*;

const THRESHOLD: f64 = 5.0;

pub async fn classify(cx: Cx, req: ClassifyRequest) -> Result<ClassifyResponse> {
    let (now, threshold) = (cx.node_context().now(), if req.threshold > 0.0 { req.threshold } else { THRESHOLD });
    let read = move || -> Result<_> {
        let mail = Mail::of(&req, now)?;
        let words = bayes::words(&mail);
        let recall = RecallRequest { sender: mail.sender(), buckets: bayes::buckets(&words) };
        Ok((rules::check(&mail, now), bayes::built_in(&words), recall))
    };
    let (mut hits, built_in, recall) = cx.compute(read).await??;
    let RecallResponse { allowed, blocked, trained, seen } = cx.call(recall).await?;
    let mut more = if commands::is_enough(&trained) { bayes::trained(&trained, &seen) } else { built_in };
    let is_forged = hits.iter().any(|hit| hit.name == AUTH_FAILED);
    more.push((allowed && !blocked && !is_forged, "SENDER_ALLOWED", -100.0, "From is on your list to allow"));
    more.push((blocked, "SENDER_BLOCKED", 100.0, "From is on your list to block"));
    hits.extend(rules::hits(more));
    Ok(verdict(&hits, threshold))
}

fn verdict(hits: &[Hit], threshold: f64) -> ClassifyResponse {
    // Points are summed as whole tenths, because a floating-point sum could end just below a threshold that it should
    // equal.
    let score = f64::from(hits.iter().map(|hit| (hit.points * 10.0).round() as i32).sum::<i32>()) / 10.0;
    ClassifyResponse {
        is_spam: score >= threshold,
        score,
        details: hits
            .iter()
            .map(|Hit { name, description, points }| format!("{name}, {description}, {points}"))
            .collect(),
        is_phishing: hits.iter().filter(|hit| DECEIT.contains(&hit.name)).count() >= 2,
    }
}

pub async fn batch(cx: Cx, req: BatchRequest) -> Result<BatchResponse> {
    let mut results = vec![];
    for (at, email_body) in req.email_bodies.into_iter().enumerate() {
        let one = ClassifyRequest { email_body, threshold: req.threshold, ..Default::default() };
        let placed = |error: Error| Error { detail: format!("email_bodies[{at}]: {}", error.detail), ..error };
        results.push(classify(cx.clone(), one).await.map_err(placed)?);
    }
    Ok(BatchResponse { results })
}

pub async fn train(cx: Cx, req: TrainRequest) -> Result<Counts> {
    let TrainRequest { is_spam, email_body, subject, text_body, html_body } = req;
    let message = ClassifyRequest { email_body, subject, text_body, html_body, ..Default::default() };
    let now = cx.node_context().now();
    let buckets =
        cx.compute(move || Mail::of(&message, now).map(|mail| bayes::buckets(&bayes::words(&mail)))).await??;
    cx.call(LearnRequest { is_spam, buckets }).await
}
