//! The records of Open Charge Map, as they appear in replies. Missing fields are empty, 0 or false.

wire::api_types! {
    /// A position in WGS 84.
    pub struct Coordinates {
        /// The latitude, from -90 to 90.
        #[schemars(range(min = -90, max = 90))]
        pub latitude: f32,
        /// The longitude, from -180 to 180.
        #[schemars(range(min = -180, max = 180))]
        pub longitude: f32,
    }

    /// An area. It crosses the antimeridian if its left side is east of its right side.
    pub struct BoundingBox {
        /// The south-west corner.
        pub bottom_left: Option<Coordinates>,
        /// The north-east corner.
        pub top_right: Option<Coordinates>,
    }

    /// A site with charging points.
    pub struct Poi {
        /// The id at Open Charge Map.
        pub id: String,
        /// The id of the source of the record, whose licence applies.
        pub data_provider_id: String,
        /// The id of the operator.
        pub operator_id: String,
        /// The id of the usage type.
        pub usage_type_id: String,
        /// Where the site is.
        pub address: Address,
        /// Its connectors.
        pub connections: Vec<Connection>,
        /// The number of cars that can charge at once, or 0 if it is unknown.
        pub num_points: i64,
        /// The price, as free text.
        pub cost: String,
        /// Who runs the site.
        pub operator: Operator,
        /// Who may use the site.
        pub usage_type: UsageType,
    }

    /// The address of a site.
    pub struct Address {
        /// The position.
        pub location: Coordinates,
        /// The name.
        pub title: String,
        /// The first line.
        pub address_line_1: String,
        /// The second line.
        pub address_line_2: String,
        /// The town.
        pub town: String,
        /// The state or province.
        pub state_or_province: String,
        /// How to get in.
        pub access_comments: String,
        /// The postcode.
        pub postcode: String,
        /// The id of the country.
        pub country_id: String,
        /// The country.
        pub country: Country,
        /// The position as `LATITUDE, LONGITUDE`.
        pub lat_lng: String,
    }

    /// A connector.
    pub struct Connection {
        /// The id of the connection type.
        pub connection_type_id: String,
        /// The operator's name for the connector.
        pub reference: String,
        /// The id of the level.
        pub level_id: String,
        /// The current in amperes, or 0 if it is unknown.
        pub amps: f32,
        /// The voltage, or 0 if it is unknown.
        pub voltage: f32,
        /// The power in kW, or 0 if it is unknown.
        pub power: f32,
        /// The id of the current type: 10 is single-phase AC, 20 three-phase AC and 30 DC.
        pub current: String,
        /// The plug.
        pub connection_type: ConnectionType,
        /// The level, or null if it is unknown.
        pub level: Option<ChargerType>,
        /// The state of the connector.
        pub status: StatusType,
    }

    /// A level of power.
    pub struct ChargerType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// A description.
        pub comments: String,
        /// Whether it counts as fast charging.
        pub is_fast_charge_capable: bool,
    }

    /// A kind of plug.
    pub struct ConnectionType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// The name in the standard.
        pub formal_name: String,
        /// Whether it is no longer made.
        pub is_discontinued: bool,
        /// Whether it is no longer used.
        pub is_obsolete: bool,
    }

    /// A kind of current.
    pub struct CurrentType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// A description.
        pub description: String,
    }

    /// A country.
    pub struct Country {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// The ISO 3166-1 code.
        pub iso_code: String,
        /// The continent's two-letter code.
        pub continent_code: String,
    }

    /// A source of records.
    pub struct DataProvider {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Its website.
        pub website: String,
        /// A description.
        pub comments: String,
        /// How the source's records get into Open Charge Map.
        pub data_provider_status_type: DataProviderStatusType,
        /// The licence of its records.
        pub license: String,
    }

    /// How the records of a source get into Open Charge Map.
    pub struct DataProviderStatusType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Whether the source is in use.
        pub is_provider_enabled: bool,
    }

    /// The operator of a network.
    pub struct Operator {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Its website.
        pub website: String,
        /// A description.
        pub comments: String,
        /// Whether it is a private person.
        pub is_private_individual: bool,
        /// Its email address.
        pub contact_email: String,
        /// Its telephone number.
        pub phone_primary: String,
        /// Another telephone number.
        pub phone_secondary: String,
        /// The email address for faults.
        pub fault_report_email: String,
    }

    /// The state of a site or connector.
    pub struct StatusType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Whether it works.
        pub is_operational: bool,
    }

    /// The review state of a submitted record.
    pub struct SubmissionStatusType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Whether such records are published.
        pub is_live: bool,
    }

    /// Who may use a site.
    pub struct UsageType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Whether one can pay at the site.
        pub is_pay_at_location: bool,
        /// Whether one must be a member.
        pub is_membership_required: bool,
        /// Whether one needs a key or card.
        pub is_access_key_required: bool,
    }

    /// A kind of comment.
    pub struct UserCommentType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
    }

    /// An outcome that a driver can report after visiting a site.
    pub struct CheckinStatusType {
        /// The id at Open Charge Map.
        pub id: String,
        /// The name.
        pub title: String,
        /// Whether the visit went well.
        pub is_positive: bool,
        /// Whether a program reported it.
        pub is_automated: bool,
    }
}
