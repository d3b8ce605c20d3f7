//! The operator's endpoints for cluster settings, with their request and response types.

use wire::{Reason, Rfc3339 as Time};

actors::system_endpoints! {
    "Settings": SettingsRequest => SettingsResponse;
    "SetSetting": SetSettingRequest => SettingInfo { const SENSITIVE: bool = true; };
    "UnsetSetting": UnsetSettingRequest => SettingInfo;
    "CheckProviders": CheckProvidersRequest => CheckProvidersResponse;
}

/// Neither the node nor any of its services declares this setting.
pub const NO_SUCH_SETTING: Reason = Reason::not_found("no_such_setting");
/// The value does not fit the setting.
pub const BAD_SETTING: Reason = Reason::bad_request("bad_setting");

wire::api_types! {
    /// Lists settings with their values.
    pub struct SettingsRequest {
        /// Selects settings by their whole key, by the part of the key before the first dot, or by a service's name. If
        /// it is empty, every setting is listed.
        pub filter: String,
    }

    /// The settings, ordered by key.
    pub struct SettingsResponse {
        pub settings: Vec<SettingInfo>,
    }

    /// A setting.
    pub struct SettingInfo {
        /// The name, such as `email.smtp_url`.
        pub key: String,
        pub description: String,
        /// One of `text`, `url`, `number`, `flag`, `duration` and `choice`.
        pub kind: String,
        /// The values that a flag or a choice can have.
        pub choices: Vec<String>,
        /// Whether the value is never shown.
        pub secret: bool,
        /// Whether an operator has set a value.
        pub is_set: bool,
        /// The value that applies, which may be the default. It is null for a secret.
        pub value: Option<String>,
        /// The value that applies while none is set.
        pub default_value: Option<String>,
        /// When the value was set.
        pub updated: Option<Time>,
        /// The services that read the setting.
        pub services: Vec<String>,
    }

    /// Sets a value. Every node uses it within a second.
    pub struct SetSettingRequest {
        pub key: String,
        pub value: String,
    }

    /// Removes a value, so that the default applies again.
    pub struct UnsetSettingRequest {
        pub key: String,
    }

    /// Sends one harmless request to each service's provider.
    pub struct CheckProvidersRequest {
        /// The service to check. Empty checks all that have a provider.
        pub service: String,
    }

    /// The results, ordered by service.
    pub struct CheckProvidersResponse {
        pub checks: Vec<ProviderCheck>,
    }

    /// The result of one service's check.
    pub struct ProviderCheck {
        pub service: String,
        /// One of `ok`, `not_configured` and `failed`.
        pub status: String,
        /// What worked, or what is wrong.
        pub detail: String,
    }
}
