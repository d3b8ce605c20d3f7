//! The internal requests that search and maintain the vectors of a table.

use super::*;

/// The most texts that are embedded together.
pub const TEXTS_MAX: usize = 32;
/// The most parts into which a text is split. Their vectors must fit into one row.
pub const PARTS_MAX: usize = 64;
pub const PROBLEM_BYTES_MAX: usize = 1024;

const VECTOR: Bound = Bound::bytes(0, 4 * DIMENSIONS_MAX);
const VECTORS: Bound = Bound::bytes(0, 4 * DIMENSIONS_MAX * PARTS_MAX);
const DIMENSIONS: Bound = Bound::range(0, DIMENSIONS_MAX as i64);
const MODEL: Bound = Bound::bytes(0, 4096);
const PROBLEM: Bound = Bound::bytes(0, PROBLEM_BYTES_MAX);
const RESULTS: Bound = Bound::items(0, TEXTS_MAX);

api_types! {
    /// Finds the records whose vectors are nearest to one.
    pub struct FindNearestRequest {
        /// The table, the query, the fields, and in `want` the size of the page.
        pub step: StepRequest,
        /// The reader and the parameters.
        pub bindings: Bindings,
        /// The vector, as 32-bit floats. If it is empty, the request only asks whether a text should be embedded.
        #[schemars(transform = VECTOR.on())]
        pub vector: Bytes,
        /// The model that has made the vector, unless the caller has given it.
        pub model: Option<Model>,
    }

    /// A model, as it is used. Only the vectors of equal models can be compared.
    pub struct Model {
        /// Its name.
        #[schemars(transform = MODEL.on())]
        pub name: String,
        /// The dimensions of its vectors.
        #[schemars(transform = DIMENSIONS.on())]
        pub dimensions: i32,
        /// What is put before a question.
        #[schemars(transform = MODEL.on())]
        pub query_prefix: String,
        /// What is put before a passage.
        #[schemars(transform = MODEL.on())]
        pub passage_prefix: String,
    }

    /// The nearest records, the best first.
    pub struct Nearest {
        /// The text of each record.
        pub records: Vec<String>,
        /// The version of each record.
        pub versions: Vec<i64>,
        /// The cosine of each record.
        pub scores: Vec<f64>,
        /// The warnings of the request.
        pub warnings: Vec<String>,
        /// How many records lack their vector.
        pub waiting: i32,
        /// How many rows were read.
        pub examined: i32,
        /// Whether the request had no vector, and one could find something.
        pub needs_vector: bool,
        /// In that case, the limits on end users' searches by text.
        pub limits: Vec<String>,
        /// The model of the stored vectors, if nothing was compared because the request has no vector of it.
        pub other_model: Option<Model>,
        /// Whether the table has yet to learn of the request's model.
        pub is_new_model: bool,
    }

    /// The timer that continues the work on a table's vectors.
    pub struct UpdateVectorsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// The job that embeds the texts of waiting records.
    pub struct EmbedTextsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// Reads the next texts to embed.
    pub struct ReadTextsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
    }

    /// A batch of texts.
    pub struct Texts {
        /// The texts that are due, the oldest first.
        pub texts: Vec<WaitingText>,
        /// Whether the model failed the last time that it was called.
        pub is_paused: bool,
    }

    /// The text of a record that waits for its vector.
    pub struct WaitingText {
        /// The record's `created` version.
        pub position: i64,
        /// The text.
        pub text: String,
    }

    /// Stores what the model has answered.
    pub struct StoreVectorsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The model that has answered, unless it has returned no vector.
        pub model: Option<Model>,
        /// The result for each text.
        #[schemars(transform = RESULTS.on())]
        pub results: Vec<Embedded>,
        /// The failure because of which the work must pause, or empty.
        #[schemars(transform = PROBLEM.on())]
        pub pause: String,
    }

    /// The model's answer to one text.
    pub struct Embedded {
        /// The record's `created` version.
        #[schemars(transform = VERSION.on())]
        pub position: i64,
        /// The digest of the text.
        #[schemars(transform = KEY.on())]
        pub digest: Bytes,
        /// The vectors of the text's parts, one after another, as 32-bit floats.
        #[schemars(transform = VECTORS.on())]
        pub values: Bytes,
        /// Why there is no vector, or empty.
        #[schemars(transform = PROBLEM.on())]
        pub problem: String,
        /// Whether the same text would be refused again.
        pub is_final: bool,
        /// Whether the text only has to wait for a limit, so that this does not count as a refusal.
        pub is_deferred: bool,
    }
}
