//! Takes consumers through random releases. Each event that a consumer is owed is handled once, or is a dead letter.
//!
//! The test plays the functions and `commons push`. A *consumer* is one job of an application under all its names.

use super::retries::dead_letters;
use super::triggers::{drain, join, leave, next, replay, reservation, settle};
use super::*;
use rand::prelude::*;
use std::collections::BTreeSet;

/// A function and its group. It has the key `group` if the two names differ.
#[derive(Clone, Debug, Default)]
struct Code {
    name: String,
    group: String,
}

impl Code {
    fn key(&self) -> &str {
        if self.name == self.group { "" } else { &self.group }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum State {
    #[default]
    Deployed,
    Pruned,
    RolledBack,
}

#[derive(Default)]
struct Consumer {
    state: State,
    code: Code,
    /// The code that other groups have replaced.
    replaced: Vec<Code>,
    owed: Vec<String>,
    /// The events since its removal, which it is owed if it resumes.
    missed: Vec<String>,
    handled: Vec<String>,
}

struct Model {
    events: Sandbox,
    random: StdRng,
    /// The first one is never released again. The names of each begin with `c` and its index.
    consumers: [Consumer; 3],
    numbers: u32,
    days: u32,
    steps: Vec<String>,
}

impl Model {
    fn new(seed: u64) -> Model {
        let random = StdRng::seed_from_u64(seed);
        let steps = vec![format!("seed {seed}")];
        let mut model = Model { events: events(), random, consumers: Default::default(), numbers: 0, days: 0, steps };
        for index in 0..model.consumers.len() {
            model.consumers[index].code = model.new_code(index);
            join(&model.events, &model.consumers[index].code.name, "");
        }
        model
    }

    fn new_code(&mut self, index: usize) -> Code {
        self.numbers += 1;
        let name = format!("c{index}-{}", self.numbers);
        Code { group: name.clone(), name }
    }

    fn publish(&mut self) {
        self.numbers += 1;
        self.steps.push(format!("publish {}", self.numbers));
        publish(&self.events, &format!("{} ", self.numbers));
        for Consumer { state, owed, missed, .. } in &mut self.consumers {
            let list = if *state == State::Deployed { owed } else { missed };
            list.push(self.numbers.to_string());
        }
    }

    fn reserve(&mut self, request: ReserveTriggerRequest) {
        self.steps.push(format!("{request:?}"));
        self.events.call(request).unwrap();
    }

    fn deploy(&mut self, code: &Code) {
        self.steps.push(format!("deploy {code:?}"));
        join(&self.events, &code.name, code.key());
    }

    fn remove(&mut self, code: &Code) {
        self.steps.push(format!("remove {code:?}"));
        leave(&self.events, &code.name);
    }

    /// Pushes or rolls back to code that takes the place of the deployed one.
    fn rename(&mut self, index: usize) {
        let (old, mut new) = (self.consumers[index].code.clone(), self.new_code(index));
        let earlier = self.consumers[index].replaced.choose(&mut self.random).cloned();
        match (self.random.random_range(0..4), earlier) {
            (0, _) => new.group.clone_from(&old.group),
            (1, Some(earlier)) => new.group = earlier.group,
            (2, Some(earlier)) => new = earlier,
            _ => {}
        }
        let fails = self.random.random_bool(0.2);
        if !fails && self.random.random_bool(0.3) {
            self.reserve(reservation(&old.group).cancel(true).resume(true));
        }
        if new.group != old.group {
            self.reserve(reservation(&new.group).replaces(format!("function:{}", old.group)));
        }
        self.publish();
        if fails {
            return self.reserve(reservation(&new.group).cancel(true));
        }
        self.deploy(&new);
        self.remove(&old);
        let consumer = &mut self.consumers[index];
        consumer.replaced.push(old);
        consumer.replaced.retain(|code| code.group != new.group);
        consumer.code = new;
    }

    fn take_away(&mut self, index: usize) {
        let code = self.consumers[index].code.clone();
        self.consumers[index].state = *[State::Pruned, State::RolledBack].choose(&mut self.random).unwrap();
        if self.consumers[index].state == State::RolledBack {
            self.reserve(reservation(&code.group).cancel(true).resume(true));
        }
        self.remove(&code);
    }

    /// Pushes or rolls back to a consumer that has been taken away.
    fn bring_back(&mut self, index: usize, fails: bool) {
        let consumer = &self.consumers[index];
        let may_be_earlier = consumer.state == State::Pruned && self.random.random_bool(0.3);
        let earlier = consumer.replaced.choose(&mut self.random).filter(|_| may_be_earlier);
        let code = earlier.unwrap_or(&consumer.code).clone();
        let asks_to_resume = !code.key().is_empty() || self.random.random_bool(0.4);
        let resumes = earlier.is_none() && (asks_to_resume || consumer.state == State::RolledBack);
        self.reserve(reservation(&code.group).resume(asks_to_resume));
        if fails {
            self.publish();
            return self.reserve(reservation(&code.group).cancel(true));
        }
        let consumer = &mut self.consumers[index];
        consumer.owed.extend(consumer.missed.drain(..).filter(|_| resumes));
        consumer.replaced.retain(|other| other.group != code.group);
        (consumer.state, consumer.code) = (State::Deployed, code.clone());
        self.publish();
        self.deploy(&code);
    }

    /// Lets the topic's events expire, but not its dead letters.
    fn wait_days(&mut self) {
        self.steps.push("wait 8 days".into());
        self.days += 8;
        self.events.advance(DAY * 8);
        for consumer in &mut self.consumers {
            consumer.missed.retain(|_| consumer.state == State::RolledBack);
        }
    }

    fn letters(&self, index: usize) -> Vec<DeadLetter> {
        let prefix = format!("function:c{index}");
        dead_letters(&self.events).into_iter().filter(|letter| letter.group.starts_with(&prefix)).collect()
    }

    fn replay(&mut self, from: usize, to: usize) {
        let to = format!("function:{}", self.consumers[to].code.group);
        for group in BTreeSet::from_iter(self.letters(from).into_iter().map(|letter| letter.group)) {
            self.steps.push(format!("replay {group} to {to}"));
            self.events.call(replay(&group).to(to.clone())).unwrap();
        }
    }

    /// Lets a deployed consumer catch up, and checks the invariant.
    fn check(&mut self, index: usize) {
        let handled = drain(&self.events, &self.consumers[index].code.name);
        self.steps.push(format!("c{index} handles {handled}"));
        self.consumers[index].handled.extend(handled.split_whitespace().map(String::from));
        let (mut found, mut owed) = (self.consumers[index].handled.clone(), self.consumers[index].owed.clone());
        found.extend(self.letters(index).iter().map(|it| it.message.0["v"].as_str().unwrap().trim().to_string()));
        found.sort();
        owed.sort();
        assert_eq!(found, owed, "{}", self.steps.join("\n"));
    }

    /// Makes one change, during which the consumer may be handling an event.
    fn step(&mut self) {
        let index = self.random.random_range(0..self.consumers.len());
        let is_deployed = self.consumers[index].state == State::Deployed;
        if is_deployed && self.random.random_bool(0.15) {
            return self.check(index);
        }
        let running = next(&self.events, &self.consumers[index].code.name).filter(|_| self.random.random_bool(0.5));
        match self.random.random_range(0..12) {
            change @ 0..5 if !is_deployed => self.bring_back(index, change < 2),
            0..3 if index > 0 => self.rename(index),
            3..5 if index > 0 => self.take_away(index),
            5 if self.days < 21 => self.wait_days(),
            6 if is_deployed => self.replay(index, index),
            7 => self.replay(index, 0),
            8 => self.events.advance(Duration::from_secs(10)),
            _ => self.publish(),
        }
        if let Some(delivery) = running {
            let (number, fails) = (value(&delivery.event).trim().to_string(), self.random.random_bool(0.6));
            self.steps.push(format!("c{index} tries {number}, fails: {fails}"));
            self.consumers[index].handled.extend((!fails).then_some(number));
            settle(&self.events, delivery, fails);
        }
    }
}

#[test]
fn each_event_is_handled_once_for_each_consumer_or_is_a_dead_letter() {
    for seed in 0..25 {
        let mut model = Model::new(seed);
        (0..60).for_each(|_| model.step());
        for index in 0..model.consumers.len() {
            if model.consumers[index].state != State::Deployed {
                model.bring_back(index, false);
            }
            model.check(index);
            model.replay(index, index);
            model.check(index);
            assert_eq!(model.letters(index), [], "{}", model.steps.join("\n"));
            model.take_away(index);
        }
        (0..4).for_each(|_| model.events.advance(DAY * 31));
        model.events.sweep().unwrap();
        assert_eq!(model.events.row_count(), 0, "seed {seed}");
    }
}
