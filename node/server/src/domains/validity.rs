//! Reads when a certificate is valid, and reports a certificate that needs renewing.

use crate::admin::api::Finding;
use std::time::{SystemTime, UNIX_EPOCH};
use wire::Rfc3339;
use wire::ids::NodeId;
use yasna::tags::TAG_UTCTIME;
use yasna::{ASN1Result, BERReader, Tag};

const WARN_BEFORE_S: i64 = 14 * 86_400;

/// The period in which a certificate is valid, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    pub not_before: i64,
    pub not_after: i64,
}

#[derive(Debug, PartialEq, Eq)]
enum State {
    Early,
    Valid,
    Expiring,
    Expired,
}

impl Validity {
    /// Reads the validity period from a certificate in DER (RFC 5280, section 4.1).
    pub fn of(certificate: &[u8]) -> Option<Validity> {
        let signed = elements(certificate)?.into_iter().next()?;
        let fields = elements(&signed)?;
        // The validity follows the optional version, the serial number, the signature algorithm and the issuer.
        let has_version =
            yasna::parse_der(fields.first()?, |field| field.read_tagged_der()).ok()?.tag() == Tag::context(0);
        let times = elements(fields.get(3 + usize::from(has_version))?)?;
        let time = |at: usize| yasna::parse_der(times.get(at)?, read_time).ok();
        Some(Validity { not_before: time(0)?, not_after: time(1)? })
    }

    /// Logs a warning or an error if the certificate is not valid now or expires soon.
    pub fn log_problem(self) {
        let [from, until] = self.times();
        match self.state(now_s()) {
            State::Valid => {}
            State::Early => tracing::warn!(%from, "the TLS certificate is not valid yet, so clients refuse it"),
            State::Expiring => tracing::warn!(%until, "the TLS certificate expires soon; renew the file of --tls-cert"),
            State::Expired => tracing::error!(%until, "the TLS certificate has expired; renew the file of --tls-cert"),
        }
    }

    /// Returns the problem that `log_problem` would log, as a `commons doctor` finding about `node`.
    pub fn finding(self, node: NodeId) -> Option<Finding> {
        let [from, until] = self.times();
        let renew = "renew the files of --tls-cert and --tls-key on that node; it loads them without a restart";
        let (severity, what, remedy) = match self.state(now_s()) {
            State::Valid => return None,
            State::Early => {
                ("error", format!("is not valid before {from}"), "check that node's clock and its --tls-cert")
            }
            State::Expiring => ("warning", format!("expires at {until}"), renew),
            State::Expired => ("error", format!("expired at {until}"), renew),
        };
        Some(Finding {
            severity: severity.into(),
            what: format!("the TLS certificate of {node} {what}"),
            mend: remedy.into(),
        })
    }

    /// Returns both ends of the period.
    pub fn times(self) -> [Rfc3339; 2] {
        [self.not_before, self.not_after].map(|at| Rfc3339(at.saturating_mul(1_000_000_000)))
    }

    fn state(self, now: i64) -> State {
        // ACME clients renew when a third of the lifetime is left, which is two days for a short-lived certificate.
        let margin = WARN_BEFORE_S.min((self.not_after - self.not_before) / 4);
        match self.not_after - now {
            ..0 => State::Expired,
            _ if now < self.not_before => State::Early,
            left if left < margin => State::Expiring,
            _ => State::Valid,
        }
    }
}

fn now_s() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs().cast_signed()
}

/// Returns the encoded elements of a sequence.
fn elements(sequence: &[u8]) -> Option<Vec<Vec<u8>>> {
    yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der())).ok()
}

fn read_time(reader: BERReader) -> ASN1Result<i64> {
    match reader.lookahead_tag()? {
        TAG_UTCTIME => Ok(reader.read_utctime()?.datetime().unix_timestamp()),
        _ => Ok(reader.read_generalized_time()?.datetime().unix_timestamp()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_certificate_time_formats_are_parsed() {
        let mut parameters = rcgen::CertificateParams::new(["localhost".into()]).unwrap();
        (parameters.not_before, parameters.not_after) =
            (rcgen::date_time_ymd(2020, 1, 1), rcgen::date_time_ymd(2060, 1, 1));
        let certificate = parameters.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap();
        let expected = Validity { not_before: 1_577_836_800, not_after: 2_840_140_800 };
        assert_eq!(Validity::of(certificate.der()), Some(expected));
        assert_eq!(Validity::of(&certificate.der()[..100]), None);
    }

    #[test]
    fn the_doctor_warns_before_expiry_and_reports_an_error_outside_the_validity_period() {
        let severity = |days: [i64; 2]| {
            let [not_before, not_after] = days.map(|day| now_s() + day * 86_400);
            Validity { not_before, not_after }.finding(NodeId(2)).map(|found| found.severity).unwrap_or_default()
        };
        assert_eq!([[-30, 60], [-85, 5], [-91, -1], [1, 91]].map(severity), ["", "warning", "error", "error"]);
    }

    #[test]
    fn the_expiry_warning_starts_only_after_a_certificate_is_usually_renewed() {
        let state = |days: i64, day: i64| Validity { not_before: 0, not_after: days * 86_400 }.state(day * 86_400);
        assert_eq!(
            [-1, 75, 77, 91].map(|day| state(90, day)),
            [State::Early, State::Valid, State::Expiring, State::Expired]
        );
        assert_eq!([4, 5].map(|day| state(6, day)), [State::Valid, State::Expiring]);
    }
}
