//! Answers `Query` from the cluster's resolvers.

use super::name;
use crate::api::*;
use core::net::IpAddr;
use data_encoding::{BASE64, HEXUPPER};
use hickory_proto::op::{Message, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use hickory_proto::serialize::binary::BinEncodable;
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_support_network::address::trim;
use service_support_network::{Cache, dns};
use std::fmt::Write;
use std::time::Duration;

static PER_MINUTE: Setting = Setting::number(
    "dns.calls_per_minute",
    "The most lookups that one account may make in a minute. Cached answers do not count.",
)
.default("60");
pub static CALLS: Allowance = Allowance::per(Duration::from_secs(60), "dns", &PER_MINUTE);

const CACHE_SECONDS_MAX: u32 = 3600;
const NEGATIVE_CACHE_SECONDS_MAX: u32 = 300;

pub async fn query(cx: Cx, req: QueryRequest) -> Result<QueryResponse> {
    // Clients of Micro Services expect this endpoint's errors to have the id `dns.resolve`.
    resolve(&cx, &req).await.map_err(|error| Error { id: "dns.resolve".into(), ..error })
}

pub async fn check(cx: Cx) -> Result<String> {
    let (answer, resolver) = dns::query(&cx, Name::root(), RecordType::NS).await?;
    match answer.metadata.response_code {
        ResponseCode::NoError | ResponseCode::NXDomain => Ok(format!("the {resolver} resolver answered")),
        code => Err(sdk::provider::PROVIDER_FAILED.refuse(format!("the {resolver} resolver answered: {code}"))),
    }
}

async fn resolve(cx: &Cx, req: &QueryRequest) -> Result<QueryResponse> {
    let kind = record_type(&req.r#type).ok_or_else(|| UNKNOWN_TYPE.because("unknown type"))?;
    let name = match trim(&req.name).parse::<IpAddr>() {
        Ok(address) if kind == RecordType::PTR => Some(Name::from(address)),
        _ if trim(&req.name) == "." => Some(Name::root()),
        _ => name::ascii(&req.name).and_then(|name| Name::from_labels(name.split('.').map(str::as_bytes)).ok()),
    };
    let name = name.ok_or_else(|| INVALID_NAME.because("invalid name"))?;
    let question = Question { name: name.to_ascii(), r#type: u16::from(kind).into() };
    let key = format!("{} {} {:?}", question.name, question.r#type, cx.settings().get(&dns::RESOLVERS)?);
    let load = async {
        CALLS.spend(cx, 1).await?;
        let (message, resolver) = dns::query(cx, name, kind).await?;
        Ok((response(&message, question, resolver), Duration::from_secs(cache_seconds(&message).into())))
    };
    let cached = Cache::<QueryResponse, 1024>::get(cx, key, load).await?;
    let (age, mut response) = (cached.at.until(cx.node_context().now()).as_secs() as i32, cached.value);
    response.answer.iter_mut().for_each(|record| record.ttl = record.ttl.saturating_sub(age).max(0));
    Ok(response.updated(cached.at))
}

fn record_type(text: &str) -> Option<RecordType> {
    let text = trim(text).to_ascii_uppercase();
    let kind = match text.trim_start_matches("TYPE").parse::<u16>() {
        _ if text.is_empty() => RecordType::A,
        Ok(number) => number.into(),
        Err(_) => text.parse().ok()?,
    };
    // Reject the types that are not records: the reserved type 0, OPT, and the meta types from TKEY to AXFR.
    Some(kind).filter(|kind| !matches!(u16::from(*kind), 0 | 41 | 249..=252))
}

fn response(message: &Message, question: Question, resolver: &str) -> QueryResponse {
    let answer = |record: &Record| Answer {
        name: record.name.to_ascii(),
        r#type: u16::from(record.record_type()).into(),
        // A TTL with its highest bit set counts as zero (RFC 2181, section 8).
        ttl: record.ttl.try_into().unwrap_or(0),
        data: presentation(&record.data),
    };
    let header = &message.metadata;
    QueryResponse {
        status: u16::from(header.response_code).into(),
        tc: header.truncation,
        rd: header.recursion_desired,
        ra: header.recursion_available,
        ad: header.authentic_data,
        cd: header.checking_disabled,
        question: vec![question],
        answer: message.answers.iter().map(answer).collect(),
        provider: resolver.into(),
        ..QueryResponse::default()
    }
}

/// Returns the smallest TTL of an answer. The SOA record of a negative answer limits it too (RFC 2308).
fn cache_seconds(message: &Message) -> u32 {
    if !matches!(message.metadata.response_code, ResponseCode::NoError | ResponseCode::NXDomain) {
        return 0;
    }
    let negative = message.authorities.iter().filter_map(|record| match &record.data {
        RData::SOA(soa) => Some(record.ttl.min(soa.minimum).min(NEGATIVE_CACHE_SECONDS_MAX)),
        _ => None,
    });
    message.answers.iter().map(|record| record.ttl).chain(negative).min().unwrap_or(0).min(CACHE_SECONDS_MAX)
}

/// Formats a record's value as in a zone file. The DNS library's own formatting is not enough: it shows names in
/// Unicode, joins the strings of a TXT record, and lacks the DNSSEC types.
fn presentation(data: &RData) -> String {
    let generic = |bytes: &[u8]| format!("\\# {} {}", bytes.len(), HEXUPPER.encode(bytes)).trim_end().to_string();
    let word = |high: &u8, low: &u8| u16::from_be_bytes([*high, *low]);
    match data {
        RData::CNAME(name) => name.to_ascii(),
        RData::NS(name) => name.to_ascii(),
        RData::PTR(name) => name.to_ascii(),
        RData::MX(mx) => format!("{} {}", mx.preference, mx.exchange.to_ascii()),
        RData::SRV(srv) => format!("{} {} {} {}", srv.priority, srv.weight, srv.port, srv.target.to_ascii()),
        RData::SOA(soa) => {
            let (server, contact) = (soa.mname.to_ascii(), soa.rname.to_ascii());
            format!("{server} {contact} {} {} {} {} {}", soa.serial, soa.refresh, soa.retry, soa.expire, soa.minimum)
        }
        RData::TXT(txt) => txt.txt_data.iter().map(|part| quoted(part)).collect::<Vec<_>>().join(" "),
        RData::Unknown { code, rdata } => match (code, rdata.anything.as_slice()) {
            (RecordType::DS | RecordType::CDS, [high, low, algorithm, digest_type, digest @ ..]) => {
                format!("{} {algorithm} {digest_type} {}", word(high, low), HEXUPPER.encode(digest))
            }
            (RecordType::DNSKEY | RecordType::CDNSKEY, [high, low, protocol, algorithm, key @ ..]) => {
                format!("{} {protocol} {algorithm} {}", word(high, low), BASE64.encode(key))
            }
            (_, bytes) => generic(bytes),
        },
        _ => {
            let mut text = String::new();
            match write!(text, "{data}") {
                // The DNS library prints a trailing comma after each list in the parameters of HTTPS and SVCB records.
                Ok(()) if matches!(data, RData::HTTPS(_) | RData::SVCB(_)) => {
                    text.replace(", ", " ").trim_end_matches(',').into()
                }
                Ok(()) => text,
                Err(_) => generic(&data.to_bytes().unwrap_or_default()),
            }
        }
    }
}

fn quoted(bytes: &[u8]) -> String {
    let escape = |byte: &u8| match byte {
        b'"' | b'\\' => format!("\\{}", char::from(*byte)),
        b' '..=b'~' => char::from(*byte).to_string(),
        _ => format!("\\{byte:03}"),
    };
    format!("\"{}\"", bytes.iter().map(escape).collect::<String>())
}
