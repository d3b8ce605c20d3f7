//! The endpoints of `wordle`. Each player is an entity, so a guess and its effect on the statistics are one commit.

use super::game::{Game, TRIES};
use super::puzzle::{self, Puzzle};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::day::{self, Day};
use std::time::Duration;

const BOARD_RETENTION: Duration = Duration::from_hours(48);

/// A player's boards, by puzzle name.
pub static GAMES: Table<String, Game> = Table::new("games").expiring();
pub static RECORD: Row<Record> = Row::new("record").index(&BY_RANK);
static BY_RANK: Index<Record, (i64, i64)> = Index::new("by_rank", |record: &Record| {
    (record.won() > 0).then(|| (-i64::from(record.won()), record.guesses().into()))
});

/// A player's statistics. They count only puzzles that were played on the day of the puzzle.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Record {
    played: i32,
    /// The wins, by number of guesses.
    wins: [i32; TRIES],
    last_won: i64,
    /// The streak as of the last finished game.
    streak: i32,
    best_streak: i32,
}

impl Record {
    fn won(&self) -> i32 {
        self.wins.iter().sum()
    }

    fn guesses(&self) -> i32 {
        (1..).zip(self.wins).map(|(guesses, games)| guesses * games).sum()
    }

    fn streak_on(&self, day: Day) -> i32 {
        if day.0 - self.last_won <= 1 { self.streak } else { 0 }
    }

    /// Updates the statistics for the latest guess of `game`.
    fn count(&mut self, game: &Game, today: Day) {
        self.played += i32::from(game.guesses.len() == 1);
        if game.is_won() {
            self.wins[game.guesses.len() - 1] += 1;
            self.streak = self.streak_on(today) + 1;
            self.best_streak = self.best_streak.max(self.streak);
            self.last_won = today.0;
        } else if game.is_over() {
            self.streak = 0;
        }
    }
}

pub fn guess(tx: &mut Tx, req: GuessRequest) -> Result<GuessResponse> {
    if req.word.trim().is_empty() {
        return Err(INVALID_GUESS.because("invalid guess"));
    }
    let puzzle = Puzzle::of(tx, &req.date, &req.challenge)?;
    let mut game = board(tx, &puzzle)?;
    if game.is_over() {
        return Ok(game.to_api());
    }
    let Some(word) = puzzle::accepted(&req.word) else {
        return Ok(GuessResponse { status: "Invalid guess".into(), ..game.to_api() });
    };
    game.hard |= req.hard;
    if game.hard && !game.uses_hints(word) {
        return Ok(GuessResponse { status: "Hard mode: use every hint".into(), ..game.to_api() });
    }
    game.guesses.push(word.into());
    tx.put_at_until(&GAMES, &puzzle.name, &game, tx.now().plus(BOARD_RETENTION))?;
    if puzzle.is_todays {
        let mut record = tx.get_or_default(&RECORD)?;
        record.count(&game, Day::at(tx.now()));
        tx.put(&RECORD, &record)?;
    }
    Ok(game.to_api())
}

pub fn state(view: &View, req: StateRequest) -> Result<GuessResponse> {
    Ok(board(view, &Puzzle::of(view, &req.date, &req.challenge)?)?.to_api())
}

fn board(view: &impl Read, puzzle: &Puzzle) -> Result<Game> {
    Ok(view
        .get_at(&GAMES, &puzzle.name)?
        .unwrap_or_else(|| Game { answer: puzzle.answer.into(), ..Default::default() }))
}

pub fn next(here: &NodeContext, _: NextRequest) -> Result<NextResponse> {
    let left = Duration::from_nanos((day::NANOSECONDS - here.now().0.rem_euclid(day::NANOSECONDS)) as u64);
    let whole = left.as_secs();
    let fraction = format!(".{:09}", left.subsec_nanos());
    let seconds = format!("{}{}s", whole % 60, fraction.trim_end_matches(['0', '.']));
    // The duration is in Go's notation, as in M3O's service.
    let duration = match (whole / 3600, whole / 60 % 60) {
        (0, 0) => seconds,
        (0, minutes) => format!("{minutes}m{seconds}"),
        (hours, minutes) => format!("{hours}h{minutes}m{seconds}"),
    };
    Ok(NextResponse { seconds: whole as i32, duration })
}

pub fn stats(view: &View, _: StatsRequest) -> Result<StatsResponse> {
    let record = view.get_or_default(&RECORD)?;
    Ok(StatsResponse {
        played: record.played,
        won: record.won(),
        streak: record.streak_on(Day::at(view.now())),
        best_streak: record.best_streak,
        distribution: record.wins.into(),
    })
}

pub fn leaderboard() -> Listing<LeaderboardRequest, Record> {
    let line = |player: &str, record: Record, _: &LeaderboardRequest| {
        Some(Standing { player: player.into(), won: record.won(), guesses: record.guesses() })
    };
    Listing::of(&RECORD, line).by(&BY_RANK)
}

/// This writes nothing. It is a command because it needs the cluster's key and a nonce.
pub fn challenge(tx: &mut Tx, req: ChallengeRequest) -> Result<ChallengeResponse> {
    let unknown = || UNKNOWN_WORD.because("word must be an English word of five letters");
    let (word, nonce) = (puzzle::accepted(&req.word).ok_or_else(unknown)?, tx.random());
    Ok(ChallengeResponse { challenge: puzzle::conceal(tx, word, nonce) })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete_all()?;
    Ok(DeleteResponse {})
}
