//! Tests unique names with a service whose users claim them.

use crate::Sandbox;
use crate::names::{self, Claimed, Names};
use crate::prelude::*;
use rand::{Rng, SeedableRng, rngs::SmallRng};
use std::time::Duration;

endpoints! { people:
    settles Command Call(CallRequest) -> CoercionErrorKind, key id;
    Command Drop(DropRequest) -> CoercionErrorKind, key id;
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct CallRequest {
    id: String,
    name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct DropRequest {
    id: String,
    name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct CoercionErrorKind {}

/// A log of the calls to the `granted` and `denied` hooks, in order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Subscription(Vec<String>);

static HEARD: Row<Subscription> = Row::new("heard");
const TAKEN: Reason = Reason::conflict("taken");

#[derive(Clone, Default)]
struct Called;

impl Called {
    fn note(tx: &mut Tx, word: &str, name: &str) -> Result<()> {
        let Subscription(mut heard) = tx.get_or_default(&HEARD)?;
        heard.push(format!("{word} {name}"));
        tx.put(&HEARD, &Subscription(heard))
    }
}

impl Names for Called {
    const SERVICE: &'static str = "people";
    const TAKEN: Reason = TAKEN;
    fn granted(tx: &mut Tx, name: &str) -> Result<()> {
        Called::note(tx, "granted", name)
    }
    fn denied(tx: &mut Tx, name: &str) -> Result<()> {
        Called::note(tx, "denied", name)
    }
}

fn people() -> Sandbox {
    Sandbox::new(
        Service::new("people", "People who want to be called so.")
            .row(&HEARD)
            .names::<Called>()
            .command(|tx, req: CallRequest| names::take::<Called>(tx, &req.name).map(|_| CoercionErrorKind {}))
            .command(|tx, req: DropRequest| names::give_up::<Called>(tx, &req.name).map(|()| CoercionErrorKind {})),
    )
}

fn call(on: &Sandbox, id: &str, name: &str) -> Result<()> {
    on.call(CallRequest { id: id.into(), name: name.into() }).map(drop)
}

fn give_up(on: &Sandbox, id: &str, name: &str) {
    on.call(DropRequest { id: id.into(), name: name.into() }).unwrap();
}

fn check(on: &Sandbox, name: &str) {
    on.call(names::check::<Called>(name)).unwrap();
}

fn holder(on: &Sandbox, name: &str) -> Option<String> {
    on.view(name, |view| names::holder(view).unwrap())
}

fn claimed(on: &Sandbox, id: &str, name: &str) -> Option<Claimed> {
    on.view(id, |view| names::claimed(view, name).unwrap())
}

fn heard(on: &Sandbox, id: &str) -> Vec<String> {
    on.view(id, |view| view.get_or_default(&HEARD).unwrap().0)
}

const LATE: Duration = Duration::from_secs(60);

#[test]
fn the_first_claimant_gets_the_name_and_the_second_is_denied() {
    let people = people();
    call(&people, "1", "ann").unwrap();
    let refused = call(&people, "2", "ann").unwrap_err();
    assert!(refused.is(&TAKEN) && refused.id == "people.call" && refused.detail == "ann is taken", "{refused:?}");
    call(&people, "1", "ann").unwrap();
    assert_eq!((heard(&people, "1"), heard(&people, "2")), (vec!["granted ann".into()], vec!["denied ann".into()]));
    assert_eq!((holder(&people, "ann").as_deref(), claimed(&people, "2", "ann")), (Some("1"), None));
    give_up(&people, "2", "ann");
    assert_eq!(holder(&people, "ann").as_deref(), Some("1"), "only the holder can release a name");
    give_up(&people, "1", "ann");
    assert_eq!((holder(&people, "ann"), claimed(&people, "1", "ann")), (None, None));
    call(&people, "2", "ann").unwrap();
    assert_eq!(holder(&people, "ann").as_deref(), Some("2"));
    assert_eq!(holder(&people.account("other"), "ann"), None);
}

/// The first claimant's confirmation is delayed until the reservation is overdue. A second claimant is still denied.
#[test]
fn a_stalled_claimant_keeps_its_reservation() {
    let people = people();
    people.hold_messages();
    assert!(call(&people, "1", "ann").is_err());
    people.deliver(0).unwrap();
    assert_eq!((holder(&people, "ann"), claimed(&people, "1", "ann")), (None, Some(Claimed::Asked)));
    people.advance(LATE);
    assert!(call(&people, "2", "ann").is_err());
    let second = people.waiting().iter().position(|message| message.request["word"] == "Reserve").unwrap();
    people.deliver(second).unwrap();
    people.release_messages().unwrap();
    assert_eq!((holder(&people, "ann").as_deref(), claimed(&people, "2", "ann")), (Some("1"), None));
    assert_eq!((heard(&people, "1"), heard(&people, "2")), (vec!["granted ann".into()], vec!["denied ann".into()]));
    assert!(people.parked().is_empty());
}

/// The claimant gives up the name before `Granted` arrives. In either order of delivery, the `granted` hook never runs
/// and the name ends up free.
#[test]
fn a_withdrawn_claim_is_never_granted() {
    for order in [[0, 0], [1, 0]] {
        let people = people();
        people.hold_messages();
        assert!(call(&people, "1", "ann").is_err());
        people.deliver(0).unwrap();
        give_up(&people, "1", "ann");
        order.into_iter().for_each(|place| people.deliver(place).unwrap());
        people.release_messages().unwrap();
        assert_eq!((holder(&people, "ann"), heard(&people, "1")), (None, vec![]));
        call(&people, "2", "ann").unwrap();
    }
}

#[test]
fn a_reservation_is_checked_with_its_claimant_only_if_it_is_overdue_and_unconfirmed() {
    let people = people();
    check(&people, "ann");
    people.hold_messages();
    assert!(call(&people, "1", "ann").is_err());
    people.deliver(0).unwrap();
    people.advance(names::OVERDUE_AFTER - Duration::from_nanos(1));
    check(&people, "ann");
    assert_eq!(people.waiting().len(), 1, "the reservation is not overdue yet, so no check should be sent");
    people.advance(Duration::from_nanos(1));
    assert_eq!(people.waiting().len(), 2, "an overdue reservation should be checked with its claimant");
    people.release_messages().unwrap();
    people.advance(LATE);
    people.hold_messages();
    check(&people, "ann");
    assert!(people.waiting().is_empty(), "a confirmed reservation should not be checked again");
}

/// If the `Granted` and `Release` messages both become dead letters, the name stays reserved until the check for
/// overdue reservations frees it.
#[test]
fn the_overdue_check_frees_a_name_whose_claim_is_gone() {
    let people = people();
    people.hold_messages();
    assert!(call(&people, "1", "ann").is_err());
    people.deliver(0).unwrap();
    give_up(&people, "1", "ann");
    // Drop the Granted and Release messages, as if they were parked. The later Asked message is delivered.
    people.lose(0);
    people.lose(0);
    people.advance(LATE);
    people.release_messages().unwrap();
    call(&people, "2", "ann").unwrap();
    assert_eq!(holder(&people, "ann").as_deref(), Some("2"));
}

#[test]
fn exactly_one_claimant_wins_in_any_order_of_delivery() {
    let (mut won, mut denied) = (0, 0);
    for seed in 0..300 {
        let mut random = SmallRng::seed_from_u64(seed);
        let people = people();
        people.hold_messages();
        for _ in 0..60 {
            let (id, name) = (["1", "2", "3"][random.random_range(0..3)], ["ann", "bob"][random.random_range(0..2)]);
            match random.random_range(0..8) {
                0..2 => drop(call(&people, id, name)),
                2 => give_up(&people, id, name),
                3 => {
                    people.advance(LATE);
                    check(&people, name);
                }
                _ => {
                    let waiting = people.waiting().len();
                    if waiting > 0 {
                        people.deliver(random.random_range(0..waiting)).unwrap();
                    }
                }
            }
            for name in ["ann", "bob"] {
                let granted = |id: &&str| claimed(&people, id, name) == Some(Claimed::Granted);
                let winners: Vec<_> = ["1", "2", "3"].into_iter().filter(granted).collect();
                assert!(winners.len() <= 1, "seed {seed}: {name} was granted to all of {winners:?}");
            }
        }
        people.release_messages().unwrap();
        for name in ["ann", "bob"] {
            let claims: Vec<_> =
                ["1", "2", "3"].into_iter().filter(|id| claimed(&people, id, name).is_some()).collect();
            let holder = holder(&people, name);
            assert!(claims.len() <= 1 && holder.as_deref() == claims.first().copied(), "seed {seed}: {claims:?}");
            won += claims.len();
        }
        let told = ["1", "2", "3"].map(|id| heard(&people, id)).concat();
        denied += told.iter().filter(|word| word.starts_with("denied")).count();
        assert!(people.parked().is_empty(), "seed {seed}");
    }
    assert!(won > 100 && denied > 100, "too few cases were covered: {won} claims won, {denied} were denied");
}
