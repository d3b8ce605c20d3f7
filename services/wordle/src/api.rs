//! What the world sees of `wordle`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { wordle:
    Command       Guess(GuessRequest)             -> GuessResponse,       key player or "1";
    Local         Next(NextRequest)               -> NextResponse;
    Query         State(StateRequest)             -> GuessResponse,       key player or "1";
    Query         Stats(StatsRequest)             -> StatsResponse,       key player or "1";
    Gather        Leaderboard(LeaderboardRequest) -> LeaderboardResponse, page(players: Standing, 100..1000);
    Command       Challenge(ChallengeRequest)     -> ChallengeResponse,   key new;
    frees Command Delete(DeleteRequest)           -> DeleteResponse,      key player or "1";
}

/// No word was given.
pub const INVALID_GUESS: Reason = Reason::bad_request("invalid_guess");
/// The word of a challenge is none that could be guessed.
pub const UNKNOWN_WORD: Reason = Reason::bad_request("unknown_word");
/// The challenge was not made by this cluster, or came together with a date.
pub const INVALID_CHALLENGE: Reason = Reason::bad_request("invalid_challenge");

const PLAYER: Bound = Bound::bytes(0, 64);
const WORD: Bound = Bound::bytes(1, 256).missing(INVALID_GUESS, "invalid guess");
const CHALLENGE: Bound = Bound::bytes(0, 64);

/// Guess the five-letter word of the day, in six tries.
///
/// The word is the same for everybody on this cluster and changes at 00:00 UTC. A board is kept for 48 hours after its last guess.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GuessRequest {
    /// who guesses; empty = 1
    #[schemars(transform = PLAYER.on())]
    pub player: String,
    /// an English word of five letters, in any case; anything else uses no try
    #[schemars(transform = WORD.on())]
    pub word: String,
    /// hard mode, from this guess on: every hint so far must be used
    pub hard: bool,
    /// play the puzzle of one of the last 365 days instead, as YYYY-MM-DD; it counts for no statistics
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// play a word from `Challenge` instead; it counts for no statistics
    #[schemars(transform = CHALLENGE.on())]
    pub challenge: String,
}

/// The board.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GuessResponse {
    /// the word was found
    pub correct: bool,
    /// of six
    pub tries_left: i32,
    /// all so far, the first one first
    pub guesses: Vec<Guess>,
    /// the word, once the game is over
    pub answer: String,
    /// `You won!`, `Reached guess limit`, `Invalid guess`, `Hard mode: use every hint`, or empty
    pub status: String,
    /// the board as coloured squares without letters, a line a guess
    pub share: String,
}

/// A guess and its marks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Guess {
    /// in lower case
    pub word: String,
    /// `[x]` is in the right place, `{x}` elsewhere in the word
    pub highlight: String,
    /// letter by letter
    pub chars: Vec<Char>,
}

/// A letter of a guess.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Char {
    /// the letter
    pub letter: String,
    /// 0 to 4
    pub position: i32,
    /// it is in the right place
    pub correct: bool,
    /// it is in the word; each letter of the word marks only one of the guess
    pub in_word: bool,
}

/// Tell how long it is until the next word.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextRequest {}

/// The time until 00:00 UTC.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NextResponse {
    /// in whole seconds
    pub seconds: i32,
    /// such as `10h15m44.854216477s`
    pub duration: String,
}

/// See a board without guessing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StateRequest {
    /// whose; empty = 1
    #[schemars(transform = PLAYER.on())]
    pub player: String,
    /// of the puzzle, as YYYY-MM-DD; empty = today
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// the board of this challenge instead
    #[schemars(transform = CHALLENGE.on())]
    pub challenge: String,
}

/// Tell a player's wins and streaks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StatsRequest {
    /// whose; empty = 1
    #[schemars(transform = PLAYER.on())]
    pub player: String,
}

/// Of puzzles that were played on their own day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StatsResponse {
    /// games begun
    pub played: i32,
    /// games won
    pub won: i32,
    /// days won in a row, up to today or yesterday
    pub streak: i32,
    /// the longest streak so far
    pub best_streak: i32,
    /// games won with the first guess, the second, … the sixth
    pub distribution: Vec<i32>,
}

/// List your players who have won: most wins first, then fewest guesses.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaderboardRequest {
    /// at most so many; 0 = 100
    pub limit: i64,
    /// from the page before
    pub cursor: String,
}

/// A page of players.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LeaderboardResponse {
    /// the best first
    pub players: Vec<Standing>,
    /// leads to the next page; empty on the last
    pub cursor: String,
}

/// A line of the leaderboard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Standing {
    /// who
    pub player: String,
    /// games won
    pub won: i32,
    /// guesses that these took in all
    pub guesses: i32,
}

/// Make a puzzle of your own word, for a friend.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChallengeRequest {
    /// an English word of five letters
    #[schemars(transform = WORD.on())]
    pub word: String,
}

/// The puzzle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChallengeResponse {
    /// for `Guess`, by anybody on this cluster; it does not give the word away
    pub challenge: String,
}

/// Forget a player's boards and statistics.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// who; empty = 1
    #[schemars(transform = PLAYER.on())]
    pub player: String,
}

/// Nothing is left of the player.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}
