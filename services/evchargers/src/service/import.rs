//! Imports the export of Open Charge Map: `referencedata.json`, and files with one site or a list of sites.
//!
//! A stored site refers to the reference lists by id, and a search joins them for the sites that it returns.

use crate::api::*;
use crate::types::*;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service_support_data::{DataSet, Files, Pack, has_extension, json};

/// The sites of Open Charge Map.
pub static DATA: DataSet = DataSet {
    name: "evchargers",
    description: "Open Charge Map's ocm-export as an archive or folder, or its API's JSON with referencedata.json",
    import,
};

/// The key of the reference lists, which sorts before the sites' ids. Each list is a record of its own.
pub const REFERENCE: &str = "#";

/// A site. Unknown ids are 0.
#[derive(Serialize, Deserialize)]
pub struct Site {
    pub id: u32,
    pub data_provider: u32,
    pub operator: u32,
    pub usage_type: u32,
    pub country: u32,
    pub latitude: f64,
    pub longitude: f64,
    pub points: u32,
    /// The cost, followed by the address: its title, two address lines, town, state, access comments and postcode.
    pub texts: [Box<str>; 8],
    pub connectors: Box<[Connector]>,
}

#[derive(Serialize, Deserialize)]
pub struct Connector {
    pub plug: u32,
    pub level: u32,
    pub current: u32,
    pub status: u32,
    pub amps: f32,
    pub voltage: f32,
    pub power: f32,
    pub reference: Box<str>,
}

fn import(files: &mut dyn Files) -> Result<Pack, String> {
    let mut has_reference = false;
    let is_json = |path: &str| has_extension(path, &["json"]);
    let mut pack = Pack::read(files, is_json, |pack, path, file| {
        let value: Value = json(file)?;
        if value["ConnectionTypes"].is_array() {
            has_reference = true;
            let lists = serde_json::to_value(reference(&value)).map_err(|why| why.to_string())?;
            for (name, list) in lists.as_object().into_iter().flatten().filter(|(_, list)| list.is_array()) {
                for (n, part) in items(list).chunks(100).enumerate() {
                    pack.insert(format!("{REFERENCE}{name} {n:04}"), &(name, part));
                }
            }
            return Ok(());
        }
        let records = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
        for record in records {
            if record.get("AddressInfo").is_none() {
                pack.note("records without an address skipped", path.rsplit('/').next().unwrap_or(path));
                continue;
            }
            if !is_listed(record) {
                pack.note("withdrawn sites skipped", &record["ID"]);
                continue;
            }
            let site =
                site(record).ok_or_else(|| format!("the site {} has no id or no valid position", record["ID"]))?;
            pack.insert(format!("{:010}", site.id), &site);
        }
        Ok(())
    })?;
    let sites = pack.keys().filter(|key| !key.starts_with(REFERENCE)).count();
    pack.summarize(format!("{sites} sites"));
    match (sites, has_reference) {
        (0, _) => Err("there is no .json file with a site of Open Charge Map".into()),
        (_, false) => Err("referencedata.json is missing: add it together with the sites".into()),
        _ => Ok(pack),
    }
}

/// Submission states from 1000 on mean that the record was withdrawn.
fn is_listed(record: &Value) -> bool {
    id(record, "SubmissionStatusTypeID", "SubmissionStatus") < 1000
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> String {
    value.as_str().map(String::from).or(value.as_number().map(ToString::to_string)).unwrap_or_default()
}

/// Reads an id from `field`, or else from the nested `object` that Open Charge Map's verbose format has instead.
fn id(record: &Value, field: &str, object: &str) -> u32 {
    text(&record[field]).parse().or_else(|_| text(&record[object]["ID"]).parse()).unwrap_or(0)
}

fn site(record: &Value) -> Option<Site> {
    let address = &record["AddressInfo"];
    let fields = ["Title", "AddressLine1", "AddressLine2", "Town", "StateOrProvince", "AccessComments", "Postcode"];
    let number = |value: &Value| value.as_f64().unwrap_or_default() as f32;
    let connector = |connection: &Value| Connector {
        plug: id(connection, "ConnectionTypeID", "ConnectionType"),
        level: id(connection, "LevelID", "Level"),
        current: id(connection, "CurrentTypeID", "CurrentType"),
        status: id(connection, "StatusTypeID", "StatusType"),
        amps: number(&connection["Amps"]),
        voltage: number(&connection["Voltage"]),
        power: number(&connection["PowerKW"]),
        reference: text(&connection["Reference"]).into(),
    };
    Some(Site {
        id: text(&record["ID"]).parse().ok()?,
        data_provider: id(record, "DataProviderID", "DataProvider"),
        operator: id(record, "OperatorID", "OperatorInfo"),
        usage_type: id(record, "UsageTypeID", "UsageType"),
        country: id(address, "CountryID", "Country"),
        latitude: address["Latitude"].as_f64().filter(|latitude| latitude.abs() <= 90.0)?,
        // Contributors who pan the map around the globe enter longitudes beyond 180.
        longitude: address["Longitude"].as_f64().map(|east| east - 360.0 * (east / 360.0).round())?,
        points: text(&record["NumberOfPoints"]).parse().unwrap_or(0),
        texts: std::array::from_fn(|n| {
            text(if n == 0 { &record["UsageCost"] } else { &address[fields[n - 1]] }).into()
        }),
        connectors: items(&record["Connections"]).iter().map(connector).collect(),
    })
}

/// Converts a reference item: `item!(value, Type { text: "Field", ..; flag: "Field", .. })`.
macro_rules! item {
    ($value:expr, $type:ident { $($text:ident: $from:literal),*; $($flag:ident: $flag_from:literal),* }) => {
        $type::default().id(text(&$value["ID"])).title(text(&$value["Title"]))
            $(.$text(text(&$value[$from])))*
            $(.$flag($value[$flag_from] == true))*
    };
}

fn reference(lists: &Value) -> ReferenceDataResponse {
    macro_rules! list {
        ($name:literal, $($item:tt)*) => {
            items(&lists[$name]).iter().map(|value| item!(value, $($item)*)).collect()
        };
    }
    let provider = |value: &Value| {
        let status = item!(value["DataProviderStatusType"], DataProviderStatusType { ; is_provider_enabled: "IsProviderEnabled" });
        let provider = item!(value, DataProvider { website: "WebsiteURL", comments: "Comments", license: "License"; });
        provider.data_provider_status_type(status)
    };
    ReferenceDataResponse {
        charger_types: list!("ChargerTypes", ChargerType { comments: "Comments"; is_fast_charge_capable: "IsFastChargeCapable" }),
        connection_types: list!("ConnectionTypes", ConnectionType {
            formal_name: "FormalName"; is_discontinued: "IsDiscontinued", is_obsolete: "IsObsolete"
        }),
        current_types: list!("CurrentTypes", CurrentType { description: "Description"; }),
        countries: list!("Countries", Country { iso_code: "ISOCode", continent_code: "ContinentCode"; }),
        data_providers: items(&lists["DataProviders"]).iter().map(provider).collect(),
        operators: list!("Operators", Operator {
            website: "WebsiteURL", comments: "Comments", contact_email: "ContactEmail", phone_primary: "PhonePrimaryContact",
            phone_secondary: "PhoneSecondaryContact", fault_report_email: "FaultReportEmail";
            is_private_individual: "IsPrivateIndividual"
        }),
        status_types: list!("StatusTypes", StatusType { ; is_operational: "IsOperational" }),
        submission_status_types: list!("SubmissionStatusTypes", SubmissionStatusType { ; is_live: "IsLive" }),
        usage_types: list!("UsageTypes", UsageType {
            ; is_pay_at_location: "IsPayAtLocation", is_membership_required: "IsMembershipRequired",
            is_access_key_required: "IsAccessKeyRequired"
        }),
        user_comment_types: list!("UserCommentTypes", UserCommentType { ; }),
        checkin_status_types: list!("CheckinStatusTypes", CheckinStatusType {
            ; is_positive: "IsPositive", is_automated: "IsAutomatedCheckin"
        }),
        ..ReferenceDataResponse::default()
    }
}
