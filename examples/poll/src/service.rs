//! The storage and the endpoints of the `poll` service.

use crate::api::*;
use sdk::prelude::*;

static POLL: Row<Poll> = Row::new("poll");
/// The voters who have voted. Their choices are not stored.
static VOTERS: Table<String, ()> = Table::new("voters");

pub fn service() -> Service {
    Service::new("poll", "Polls with one vote for each voter, and live results")
        .row(&POLL)
        .table(&VOTERS)
        .command(create)
        .command(vote)
        .query(read)
        .stream(watch)
        .refuses::<CreateRequest>(&[ALREADY_EXISTS, BAD_CHOICE])
        .refuses::<VoteRequest>(&[NOT_FOUND, BAD_CHOICE, ALREADY_VOTED])
}

fn create(tx: &mut Tx, req: CreateRequest) -> Result<Poll> {
    if tx.get(&POLL)?.is_some() {
        return Err(ALREADY_EXISTS.because("id: a poll with this id already exists"));
    }
    let votes = req.choices.iter().map(|choice| (choice.clone(), 0)).collect();
    let poll = Poll { id: tx.key().into(), question: req.question, votes };
    if poll.votes.len() < req.choices.len() {
        return Err(BAD_CHOICE.because("choices: a choice is listed twice"));
    }
    tx.put(&POLL, &poll)?;
    Ok(poll)
}

/// Commands of one poll run one at a time, and both rows are written atomically. So no vote counts twice, and no lock
/// is needed.
fn vote(tx: &mut Tx, req: VoteRequest) -> Result<Poll> {
    let mut poll = tx.need(&POLL, NOT_FOUND, "no such poll")?;
    *poll.votes.get_mut(&req.choice).ok_or_else(|| BAD_CHOICE.because("choice: not offered by this poll"))? += 1;
    if tx.get_at(&VOTERS, &req.voter)?.is_some() {
        return Err(ALREADY_VOTED.because("voter: has voted already"));
    }
    tx.put_at(&VOTERS, &req.voter, &())?;
    tx.put(&POLL, &poll)?;
    Ok(poll)
}

fn read(view: &View, _: ReadRequest) -> Result<Poll> {
    view.need(&POLL, NOT_FOUND, "no such poll")
}

async fn watch(cx: Cx, req: WatchRequest, mut out: Sink<Poll>) -> Result<()> {
    let read = ReadRequest { id: req.id };
    let mut poll = cx.call(read.clone()).await?;
    while out.send(poll.clone()).await.is_ok() {
        let Ok(changed) = out.unless_closed(cx.follow(read.clone(), &poll)).await else { break };
        poll = changed?;
    }
    Ok(())
}
