//! The endpoints, errors, requests and responses of the `wordle` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::day::DATE;
use wire::limits::Bound;
use wire::{Reason, endpoints};

pub use service_support_common::day::INVALID_DATE;

endpoints! { wordle [BuiltIn]:
    [Grantable] Command       Guess(GuessRequest)             -> GuessResponse,       key player or "1";
    [Grantable] Local         Next(NextRequest)               -> NextResponse;
    [Grantable] Query         State(StateRequest)             -> GuessResponse,       key player or "1";
    [Grantable] Query         Stats(StatsRequest)             -> StatsResponse,       key player or "1";
    [Grantable]
    Gather        Leaderboard(LeaderboardRequest) -> LeaderboardResponse, page(players: Standing, 100..1000);
    [Grantable] Command       Challenge(ChallengeRequest)     -> ChallengeResponse,   key new;
    [Grantable, NeverEmpty("player")]
    frees Command Delete(DeleteRequest)           -> DeleteResponse,      key player or "1";
}

/// No word was given.
pub const INVALID_GUESS: Reason = Reason::bad_request("invalid_guess");
/// The word of a challenge is not an accepted guess.
pub const UNKNOWN_WORD: Reason = Reason::bad_request("unknown_word");
/// The challenge was not made by this cluster, or was given together with a date.
pub const INVALID_CHALLENGE: Reason = Reason::bad_request("invalid_challenge");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[(INVALID_GUESS, "Set `word` to a five-letter word.")];

const PLAYER: Bound = Bound::bytes(0, 64);
const WORD: Bound = Bound::bytes(1, 256).missing(INVALID_GUESS, "invalid guess");
const CHALLENGE: Bound = Bound::bytes(0, 64);

/// Guess the five-letter word of the day, in six tries.
///
/// The word is the same for everybody on this cluster and changes at 00:00 UTC. A board is kept for 48 hours after its
/// last guess.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GuessRequest {
    /// The player's id. The default is 1.
    #[schemars(transform = PLAYER.on())]
    pub player: String,
    /// An English word of five letters, in any case. An invalid word does not use up a try.
    #[schemars(transform = WORD.on())]
    pub word: String,
    /// If true, hard mode applies from this guess on, and every hint so far must be used.
    pub hard: bool,
    /// The date of a puzzle from the last 365 days to play instead, as YYYY-MM-DD. It does not count in the statistics.
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// A challenge from `Challenge` to play instead. It does not count in the statistics.
    #[schemars(transform = CHALLENGE.on())]
    pub challenge: String,
}

/// The board.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GuessResponse {
    /// True if the word was found.
    pub correct: bool,
    /// The number of tries left, out of six.
    pub tries_left: i32,
    /// All guesses so far, oldest first.
    pub guesses: Vec<Guess>,
    /// The word, once the game is over.
    pub answer: String,
    /// The status is `You won!`, `Reached guess limit`, `Invalid guess`, `Hard mode: use every hint` or empty.
    pub status: String,
    /// The board as coloured squares without letters, one line per guess.
    pub share: String,
}

/// A guess and its hints.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Guess {
    /// The guessed word, in lower case.
    pub word: String,
    /// The word with hints. `[x]` is in the right place, and `{x}` is elsewhere in the answer.
    pub highlight: String,
    /// The hints for each letter.
    pub chars: Vec<Char>,
}

/// A letter of a guess.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Char {
    /// The letter.
    pub letter: String,
    /// The letter's position, from 0 to 4.
    pub position: i32,
    /// True if the letter is in the right place.
    pub correct: bool,
    /// True if the letter is in the answer. Each letter of the answer marks only one letter of the guess.
    pub in_word: bool,
}

/// Get the time until the next word.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NextRequest {}

/// The time until 00:00 UTC.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NextResponse {
    /// The time in whole seconds.
    pub seconds: i32,
    /// The time as text, such as `10h15m44.854216477s`.
    pub duration: String,
}

/// Get a board without guessing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StateRequest {
    /// The player's id. The default is 1.
    #[schemars(transform = PLAYER.on())]
    pub player: String,
    /// The puzzle's date, as YYYY-MM-DD. The default is today.
    #[schemars(transform = DATE.on())]
    pub date: String,
    /// A challenge whose board to return instead.
    #[schemars(transform = CHALLENGE.on())]
    pub challenge: String,
}

/// Get a player's wins and streaks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StatsRequest {
    /// The player's id. The default is 1.
    #[schemars(transform = PLAYER.on())]
    pub player: String,
}

/// A player's statistics. They count only daily puzzles that were played on the day of the puzzle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StatsResponse {
    /// The number of games started.
    pub played: i32,
    /// The number of games won.
    pub won: i32,
    /// The number of consecutive days won, up to today or yesterday.
    pub streak: i32,
    /// The longest streak so far.
    pub best_streak: i32,
    /// The number of games won with one guess, two guesses, and so on up to six.
    pub distribution: Vec<i32>,
}

/// List your players who have won, by most wins and then by fewest guesses.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LeaderboardRequest {
    /// The most players to return. 0 means 100.
    pub limit: i64,
    /// The cursor from the previous page.
    pub cursor: String,
}

/// A page of players.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LeaderboardResponse {
    /// The players, best first.
    pub players: Vec<Standing>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// A line of the leaderboard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Standing {
    /// The player's id.
    pub player: String,
    /// The number of games won.
    pub won: i32,
    /// The total number of guesses in the games that were won.
    pub guesses: i32,
}

/// Create a puzzle with your own word, for a friend to play.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ChallengeRequest {
    /// An English word of five letters.
    #[schemars(transform = WORD.on())]
    pub word: String,
}

/// The puzzle.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChallengeResponse {
    /// The challenge, which anybody on this cluster can pass to `Guess`. It does not reveal the word.
    pub challenge: String,
}

/// Delete a player's boards and statistics.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The player's id. The default is 1.
    #[schemars(transform = PLAYER.on())]
    pub player: String,
}

/// The player's data is deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}
