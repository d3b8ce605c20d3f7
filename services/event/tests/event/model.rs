//! Compares the work queue with a simple model, under random publishing, failures, replays and resets.

use super::retries::{MS, configure, dead_letters, group, state};
use super::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};

const ACK_WAIT_MS: u64 = 2000;
const MEMBERS: [&str; 2] = ["a", "b"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    /// The event enters the topic at this time.
    Delayed(u64),
    Ready,
    /// A consumer holds the event, and must acknowledge it by this time.
    Held(&'static str, u64),
    /// The event has failed, and may be delivered again from this time on.
    Waiting(u64),
    Dead,
    Done,
}

#[derive(Debug)]
struct Job {
    id: String,
    key: &'static str,
    phase: Phase,
    failures: u32,
}

/// Times are milliseconds since the start.
struct Model {
    events: Sandbox,
    now: u64,
    max_attempts: u32,
    backoff_ms: u64,
    /// The jobs in the order in which they entered the topic. A delayed job is moved to the end when it becomes due.
    jobs: Vec<Job>,
}

impl Model {
    fn publish(&mut self, key: &'static str, delay_ms: u64) {
        let request = PublishRequest::default().topic(topic()).key(key.into()).delay_ms(delay_ms as i64);
        let phase = if delay_ms == 0 { Phase::Ready } else { Phase::Delayed(self.now + delay_ms) };
        self.jobs.push(Job { id: self.events.call(request).unwrap().id, key, phase, failures: 0 });
    }

    /// Gives an idle consumer one event, which must be the oldest that is ready and whose key is not in use.
    fn take(&mut self, member: &'static str) {
        if self.jobs.iter().any(|job| matches!(job.phase, Phase::Held(holder, _) if holder == member)) {
            return;
        }
        let is_busy = |key: &str| {
            !key.is_empty()
                && self
                    .jobs
                    .iter()
                    .any(|job| job.key == key && matches!(job.phase, Phase::Held(..) | Phase::Waiting(_)))
        };
        let expected = self.jobs.iter().position(|job| job.phase == Phase::Ready && !is_busy(job.key));
        let next = NextRequest {
            topic: topic(),
            group: group(),
            member: member.into(),
            want: 1,
            ack_wait: (ACK_WAIT_MS / 1000) as u32,
            ..Default::default()
        };
        let given = self.events.call(next).unwrap();
        let got = given.events.first().map(|event| (&event.id, given.attempts[0]));
        assert_eq!(got, expected.map(|n| (&self.jobs[n].id, self.jobs[n].failures + 1)), "{:#?}", self.jobs);
        if let Some(n) = expected {
            self.jobs[n].phase = Phase::Held(member, self.now + ACK_WAIT_MS);
        }
    }

    fn fail(&mut self, n: usize, delay_ms: Option<u64>, waited_ms: u64) {
        let job = &mut self.jobs[n];
        let back_off = (self.backoff_ms << job.failures).min(3 * self.backoff_ms).saturating_sub(waited_ms);
        job.failures += 1;
        job.phase = match delay_ms.unwrap_or(back_off) {
            _ if job.failures >= self.max_attempts => Phase::Dead,
            0 => Phase::Ready,
            ms => Phase::Waiting(self.now + ms),
        };
    }

    fn nack(&mut self, n: usize, delay_ms: Option<u64>) {
        let request = NackRequest::default().topic(topic()).group(group()).ids(vec![self.jobs[n].id.clone()]);
        let counted = self.events.call(request.delay_ms(delay_ms.map(|ms| ms as i32))).unwrap().events;
        let is_held = matches!(self.jobs[n].phase, Phase::Held(..));
        assert_eq!(counted, i32::from(is_held));
        if is_held {
            self.fail(n, delay_ms, 0);
        }
    }

    fn ack(&mut self, n: usize) {
        if matches!(self.jobs[n].phase, Phase::Held(..) | Phase::Waiting(_)) {
            let ack = AckRequest { topic: topic(), group: group(), ids: vec![self.jobs[n].id.clone()] };
            assert_eq!(self.events.call(ack).unwrap().events, 1);
            self.jobs[n].phase = Phase::Done;
        }
    }

    fn replay(&mut self, n: usize) {
        let job = &mut self.jobs[n];
        let request = ReplayDeadLettersRequest::default().topic(topic()).group(group()).ids(vec![job.id.clone()]);
        assert_eq!(self.events.call(request).unwrap().events, i32::from(job.phase == Phase::Dead));
        if job.phase == Phase::Dead {
            (job.phase, job.failures) = (Phase::Ready, 0);
        }
    }

    /// Resets the group to the start, and then replays its dead letters. Together these must not deliver an event
    /// twice.
    fn reset(&mut self) {
        let join = JoinRequest {
            topic: topic(),
            group: group(),
            member: "a".into(),
            offset: Time(1),
            reset: true,
            ..Default::default()
        };
        self.events.call(join).unwrap();
        super::retries::replay_all(&self.events);
        for job in self.jobs.iter_mut().filter(|job| !matches!(job.phase, Phase::Delayed(_))) {
            (job.phase, job.failures) = (Phase::Ready, 0);
        }
    }

    /// Advances the clock by half a second. Every time in this test is a multiple of that.
    fn tick(&mut self) {
        self.now += 500;
        self.events.advance(MS * 500);
        for n in 0..self.jobs.len() {
            match self.jobs[n].phase {
                Phase::Held(_, deadline) if deadline == self.now => self.fail(n, None, ACK_WAIT_MS),
                Phase::Waiting(due) if due == self.now => self.jobs[n].phase = Phase::Ready,
                _ => {}
            }
        }
        let now = self.now;
        let due: Vec<Job> = self.jobs.extract_if(.., |job| job.phase == Phase::Delayed(now)).collect();
        self.jobs.extend(due.into_iter().map(|job| Job { phase: Phase::Ready, ..job }));
    }

    fn check_counts(&self) {
        let count = |is: fn(Phase) -> bool| self.jobs.iter().filter(|job| is(job.phase)).count() as i64;
        let given = count(|phase| matches!(phase, Phase::Held(..)));
        let retrying = count(|phase| matches!(phase, Phase::Waiting(_)));
        let (lag, dead) =
            (count(|phase| phase == Phase::Ready) + given + retrying, count(|phase| phase == Phase::Dead));
        let state = state(&self.events);
        assert_eq!((state.lag, state.given, state.retrying, state.dead_letters), (lag, given, retrying, dead));
        assert_eq!(dead_letters(&self.events).len() as i64, dead);
    }
}

#[test]
fn the_queue_delivers_exactly_what_the_model_does() {
    for seed in 0..100 {
        println!("seed {seed}");
        let random = &mut SmallRng::seed_from_u64(seed);
        let (max_attempts, backoff_ms) = (random.random_range(1..5), 500 * random.random_range(0..4));
        let mut model = Model { events: events(), now: 0, max_attempts, backoff_ms, jobs: vec![] };
        configure(&model.events, max_attempts as i32, backoff_ms as i32, 3 * backoff_ms as i32);
        model.publish("", 0);
        for _ in 0..120 {
            // Most steps pick a job that is still active, so that they have an effect.
            let is_active = |job: &Job| matches!(job.phase, Phase::Held(..) | Phase::Waiting(_) | Phase::Dead);
            let active: Vec<usize> = (0..model.jobs.len()).filter(|n| is_active(&model.jobs[*n])).collect();
            let n = active.get(random.random_range(0..=active.len())).copied().unwrap_or(0);
            let ms = 500 * random.random_range(0..4);
            match random.random_range(0..40) {
                0..3 => model.publish(["", "x", "y"][random.random_range(0..3)], 0),
                3..5 => model.publish(["", "x", "y"][random.random_range(0..3)], ms),
                5..17 => model.take(MEMBERS[random.random_range(0..2)]),
                17..23 => model.nack(n, None),
                23..25 => model.nack(n, Some(ms)),
                25..28 => model.ack(n),
                28..31 => model.replay(n),
                31 if ms == 0 => model.reset(),
                _ => model.tick(),
            }
            model.check_counts();
        }
        while model.jobs.iter().any(|job| job.phase != Phase::Done) {
            model.tick();
            model.take("a");
            for n in 0..model.jobs.len() {
                model.replay(n);
                model.ack(n);
            }
        }
        model.check_counts();
        model.events.advance(MS * 15_000);
        model.events.call(DeleteGroupRequest::default().topic(topic()).group(group())).unwrap();
        model.events.advance(DAY * 40);
        model.events.sweep().unwrap();
        assert_eq!(model.events.row_count(), 0);
    }
}
