//! The API of `evchargers`: endpoints, request and response types, limits and error reasons.

use crate::types::*;
use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { evchargers [BuiltIn]:
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
    [Grantable] reads Handler ReferenceData(ReferenceDataRequest) -> ReferenceDataResponse;
}

/// A box or an id is invalid. The detail names the field.
pub const INVALID_SEARCH: Reason = Reason::bad_request("invalid_search");

const DISTANCE: Bound = Bound::range(0, 500_000).or_zero("5000");
const RESULTS: Bound = Bound::range(0, 1000).or_zero("100");
const POWER: Bound = Bound::range(0, 100_000);
const ID: Bound = Bound::bytes(0, 16);
const IDS: Bound = Bound::items(0, 100).each(&ID);

api_types! {
    /// Finds sites near a position, in a box, or anywhere.
    ///
    /// A site must match every filter. It matches a list of ids if it has any one of them.
    pub struct SearchRequest {
        /// The centre of the search. The nearest sites come first.
        pub location: Option<Coordinates>,
        /// The radius around `location`, in metres.
        #[schemars(transform = DISTANCE.on())]
        pub distance: i64,
        /// The area to search if there is no `location`. Sites are ordered by id.
        pub r#box: Option<BoundingBox>,
        /// The most sites to return.
        #[schemars(transform = RESULTS.on())]
        pub max_results: i64,
        /// The id of a country. `ReferenceData` lists the ids of all filters.
        #[schemars(transform = ID.on())]
        pub country_id: String,
        /// The ids of operators.
        #[schemars(transform = IDS.on())]
        pub operators: Vec<String>,
        /// The ids of plugs. One connector must pass this filter, `levels` and `min_power` together.
        #[schemars(transform = IDS.on())]
        pub connection_types: Vec<String>,
        /// The ids of levels: 1 is under 2 kW, 2 is over 2 kW and 3 is over 40 kW.
        #[schemars(transform = IDS.on())]
        pub levels: Vec<String>,
        /// The least power in kW.
        #[schemars(transform = POWER.on())]
        pub min_power: i64,
        /// The ids of usage types.
        #[schemars(transform = IDS.on())]
        pub usage_types: Vec<String>,
    }

    /// The sites that were found.
    pub struct SearchResponse {
        /// The sites.
        pub pois: Vec<Poi>,
        /// The name of the data set's file.
        pub source: String,
        /// When the data set was added.
        pub updated: Time,
    }

    /// Lists the ids and names that searches and sites use.
    pub struct ReferenceDataRequest {}

    /// The reference lists.
    pub struct ReferenceDataResponse {
        /// The levels of power.
        pub charger_types: Vec<ChargerType>,
        /// The kinds of plug.
        pub connection_types: Vec<ConnectionType>,
        /// The kinds of current.
        pub current_types: Vec<CurrentType>,
        /// The countries.
        pub countries: Vec<Country>,
        /// The sources of records, with their licences.
        pub data_providers: Vec<DataProvider>,
        /// The operators of networks.
        pub operators: Vec<Operator>,
        /// The states of sites and connectors.
        pub status_types: Vec<StatusType>,
        /// The review states of submitted records.
        pub submission_status_types: Vec<SubmissionStatusType>,
        /// The kinds of access.
        pub usage_types: Vec<UsageType>,
        /// The kinds of comment.
        pub user_comment_types: Vec<UserCommentType>,
        /// The outcomes that drivers can report after visiting a site.
        pub checkin_status_types: Vec<CheckinStatusType>,
        /// The name of the data set's file.
        pub source: String,
        /// When the data set was added.
        pub updated: Time,
    }
}
