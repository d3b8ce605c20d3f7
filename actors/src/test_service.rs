//! The service that this crate's tests call. It is named `kit`, and has every kind of endpoint and some commands that
//! misbehave.

use schemars::JsonSchema;
use sdk::prelude::*;
use std::time::Duration;

endpoints! { kit:
    Command  Bump(BumpRequest)     -> Counted, key entity;
    Command  Deny(DenyRequest)     -> Counted, key entity;
    Command  Boom(BoomRequest)     -> Counted, key entity;
    Command  Big(BigRequest)       -> Counted, key entity;
    Command  Fade(FadeRequest)     -> Counted, key entity;
    sensitive Command Whisper(WhisperRequest) -> Made, key entity;
    Command  Make(MakeRequest)     -> Made,    key entity or new;
    internal Command Hidden(HiddenRequest) -> Counted, key entity;
    settles Command Give(GiveRequest) -> Counted, key entity;
    Command  Pass(PassRequest)     -> Counted, key entity;
    internal Command Take(TakeRequest) -> Counted, key entity;
    internal Command Back(BackRequest) -> Counted, key entity;
    Command  Alarm(AlarmRequest)   -> Counted, key entity;
    internal Command Ring(RingRequest) -> Counted, key entity;
    Command  Begin(BeginRequest)   -> Counted, key entity;
    internal Handler Chore(ChoreRequest) -> Counted;
    Command  Alarms(AlarmsRequest) -> AlarmsResponse, key entity;
    Query    Count(CountRequest)   -> Counted, key entity;
    Query    Bad(BadRequest)       -> Counted, key entity;
    Gather   All(AllRequest)       -> AllResponse, page(names: String, 10..100);
    Local    Echo(EchoRequest)     -> EchoResponse;
    Handler  Twice(TwiceRequest)   -> Counted;
    Stream   Steps(StepsRequest)   -> Counted;
}

pub const DENIED: Reason = Reason::conflict("denied");

macro_rules! types {
    ($($name:ident { $($(#[$limit:meta])? $field:ident: $type:ty),* })*) => {$(
        /// A request or reply of the test service.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(default)]
        pub struct $name { $($(#[$limit])? pub $field: $type),* }
    )*};
}

types! {
    BumpRequest { entity: String, #[schemars(range(max = 1_000_000))] by: i64 }
    DenyRequest { entity: String }
    BoomRequest { entity: String }
    BigRequest { entity: String, rows: u32, bytes: u32 }
    FadeRequest { entity: String, ttl_ms: u64 }
    WhisperRequest { entity: String, ttl_ms: u64 }
    MakeRequest { entity: String }
    HiddenRequest { entity: String }
    GiveRequest { entity: String, to: String, by: i64, then: String }
    PassRequest { entity: String, to: String, by: i64 }
    TakeRequest { entity: String, by: i64, then: String }
    BackRequest { entity: String, by: i64 }
    AlarmRequest { entity: String, name: String, ms: u64, by: i64 }
    RingRequest { entity: String, by: i64, due_ns: i64 }
    AlarmsRequest { entity: String }
    BeginRequest { entity: String, to: Vec<String> }
    ChoreRequest { entity: String, to: Vec<String> }
    AlarmsResponse { set: u64, fired: u64, replaced: u64, early: u64 }
    CountRequest { entity: String }
    BadRequest { entity: String }
    AllRequest { limit: i64, cursor: String }
    AllResponse { names: Vec<String>, cursor: String }
    EchoRequest { text: String }
    EchoResponse { text: String }
    TwiceRequest { entity: String, by: i64 }
    StepsRequest { to: i64 }
    Counted { count: i64 }
    Made { entity: String, created: bool }
}

pub static COUNT: Row<i64> = Row::new("count");
/// The rows are text, because serde encodes a `Vec<u8>` byte by byte, which takes seconds in an unoptimised build.
pub static BULK: Table<u64, String> = Table::new("bulk");
pub static ALARMS: Row<AlarmsResponse> = Row::new("alarms");
pub static FADING: Row<()> = Row::new("fading").expiring();

pub fn service() -> Service {
    Service::new("kit", "For tests")
        .row(&COUNT)
        .table(&BULK)
        .row(&FADING)
        .row(&ALARMS)
        .command(|tx, req: BumpRequest| bump(tx, req.by))
        .command(|tx, _: DenyRequest| {
            let Counted { count } = bump(tx, 1000)?;
            Err(DENIED.because(format!("saw {}", count - 1000)))
        })
        .command(|tx, _: BoomRequest| {
            bump(tx, 1000)?;
            // This panics without printing a message.
            std::panic::resume_unwind(Box::new("boom"))
        })
        .command(|tx, req: BigRequest| {
            for row in 0..u64::from(req.rows) {
                tx.put_at(&BULK, &row, &"7".repeat(req.bytes as usize))?;
            }
            bump(tx, 1)
        })
        .command(|tx, req: FadeRequest| {
            tx.put_until(&FADING, &(), tx.now().plus(Duration::from_millis(req.ttl_ms)))?;
            bump(tx, 1)
        })
        .command(|tx, req: WhisperRequest| {
            tx.keep_reply_until(tx.now().plus(Duration::from_millis(req.ttl_ms)));
            bump(tx, 1)?;
            Ok(Made { entity: "the secret of the day".into(), created: true })
        })
        .command(|tx, _: MakeRequest| {
            let created = tx.get(&COUNT)?.is_none();
            bump(tx, 1)?;
            Ok(Made { entity: tx.key().into(), created })
        })
        .command(|tx, _: HiddenRequest| bump(tx, 100))
        .command(|tx, req: GiveRequest| {
            if tx.get_or_default(&COUNT)? < req.by {
                return Err(DENIED.because("too little"));
            }
            let given = bump(tx, -req.by)?;
            let GiveRequest { entity, to, by, then } = req;
            tx.send(TakeRequest { entity: to, by, then })?.if_refused(BackRequest { entity, by })?;
            Ok(given)
        })
        .command(|tx, PassRequest { to, by, .. }: PassRequest| {
            tx.send(TakeRequest { entity: to, by, ..Default::default() })?.or_parked();
            bump(tx, -by)
        })
        .command(take)
        .command(|tx, req: BackRequest| bump(tx, req.by))
        .command(|tx, AlarmRequest { entity, name, ms, by }: AlarmRequest| {
            let due = tx.now().plus(Duration::from_millis(ms));
            let mut alarms = tx.get_or_default(&ALARMS)?;
            alarms.set += 1;
            alarms.replaced += u64::from(tx.timer(&name)?.is_some());
            tx.put(&ALARMS, &alarms)?;
            tx.set_timer(&name, due, RingRequest { entity, by, due_ns: due.0 })?;
            bump(tx, 0)
        })
        .command(ring)
        .command(|tx, BeginRequest { entity, to }: BeginRequest| {
            tx.start("chore", ChoreRequest { entity, to }, sdk::Retry::after(&[Duration::from_millis(10); 20]))?;
            bump(tx, 0)
        })
        .job(|job, ChoreRequest { entity, to }: ChoreRequest| async move {
            for (n, to) in to.into_iter().enumerate() {
                let by: i64 = job.run(&format!("step {n}"), async { Ok(1) }).await?;
                job.call(BumpRequest { entity: to, by }).await?;
            }
            // The first attempt fails after it has done all its steps.
            if job.attempt() == 1 {
                return Err(Reason::unavailable("tired").because("tired"));
            }
            job.call(BumpRequest { entity, by: 1000 }).await.map(drop)
        })
        .command(|tx, _: AlarmsRequest| tx.get_or_default(&ALARMS))
        .query(|view, _: CountRequest| Ok(Counted { count: view.get_or_default(&COUNT)? }))
        .query(|_, _: BadRequest| std::panic::resume_unwind(Box::new("bad")))
        .gather(Listing::of(&COUNT, |entity, _: i64, _: &AllRequest| Some(entity.to_string())))
        .local(|_, req: EchoRequest| Ok(EchoResponse { text: req.text }))
        .handler(|cx, req: TwiceRequest| async move {
            cx.call(BumpRequest { entity: req.entity.clone(), by: req.by }).await?;
            cx.call(HiddenRequest { entity: req.entity }).await
        })
        .stream(|_, req: StepsRequest, mut out: Sink<Counted>| async move {
            for count in 1..=req.to {
                if out.send(Counted { count }).await.is_err() {
                    break;
                }
            }
            Ok(())
        })
}

/// The command that a timer runs. It panics if `by` is −1, and returns an application error if `by` is −2.
fn ring(tx: &mut Tx, RingRequest { by, due_ns, .. }: RingRequest) -> Result<Counted> {
    let mut alarms = tx.get_or_default(&ALARMS)?;
    alarms.fired += 1;
    alarms.early += u64::from(tx.now().0 < due_ns || tx.fired().map(|due| due.0) != Some(due_ns));
    tx.put(&ALARMS, &alarms)?;
    match by {
        -1 => std::panic::resume_unwind(Box::new("boom")),
        -2 => Err(DENIED.because("not now")),
        by => bump(tx, by),
    }
}

/// Receives a transfer. The entity `full` rejects every transfer, `shut` rejects them until `Bump` has raised its
/// count, and `boom` panics. If `then` is set, the amount is passed on to that entity.
fn take(tx: &mut Tx, TakeRequest { entity, by, then }: TakeRequest) -> Result<Counted> {
    match entity.as_str() {
        "full" => Err(DENIED.because("full")),
        "shut" if tx.get_or_default(&COUNT)? == 0 => Err(DENIED.because("shut")),
        "boom" => std::panic::resume_unwind(Box::new("boom")),
        _ if then.is_empty() => bump(tx, by),
        _ => {
            let back = BackRequest { entity, by };
            tx.send(TakeRequest { entity: then, by, then: String::new() })?.if_refused(back)?;
            bump(tx, 0)
        }
    }
}

fn bump(tx: &mut Tx, by: i64) -> Result<Counted> {
    let count = tx.get_or_default(&COUNT)? + by;
    if by != 0 {
        tx.put(&COUNT, &count)?;
    }
    Ok(Counted { count })
}
