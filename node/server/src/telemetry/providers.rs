//! The metrics of calls to providers, labelled by the provider's name.

use super::Labels;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use sdk::provider::{ProviderStats, Providers};
use std::sync::atomic::AtomicU64;

pub(super) fn register(providers: &Providers, registry: &mut Registry) {
    let stats = providers.stats();
    let mut counter = |name: &str, help: &str, value: fn(&ProviderStats) -> f64| {
        let family = Family::<Labels, Counter<f64, AtomicU64>>::default();
        for (provider, stats) in &stats {
            family.get_or_create(&vec![("provider", provider.to_string())]).inc_by(value(stats));
        }
        registry.register(name, help, family);
    };
    counter("provider_requests", "Requests sent to a provider, including retries", |stats| stats.requests as f64);
    counter("provider_wait_seconds", "Time spent waiting for a provider's replies", |stats| stats.time.as_secs_f64());
    counter("provider_failures", "Calls to a provider that failed after all retries", |stats| stats.failures as f64);
    counter("provider_rejected", "Calls stopped by a rate limit or circuit breaker", |stats| stats.rejected as f64);
    counter("provider_cache_hits", "Calls answered with a fresh cached reply", |stats| stats.cache_hits as f64);
    counter("provider_stale_replies", "Calls answered with an expired reply", |stats| stats.stale_replies as f64);
    let bytes = ConstGauge::new(providers.cache_bytes() as f64);
    registry.register("provider_cache_bytes", "Memory used by cached replies of providers", bytes);
}
