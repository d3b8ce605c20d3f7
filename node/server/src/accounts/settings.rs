//! The rows that hold the settings, and the endpoints of the registry with which nodes read and write them. No client
//! can reach these endpoints. Every value is encrypted, whether or not it is a secret.

use sdk::prelude::*;

// `frees` lets a command run on a full disk, because an operator may need to change a setting to fix the full disk.
endpoints! { account:
    sensitive Query ReadSettings(ReadSettingsRequest) -> ReadSettingsResponse, key(entity, "the settings");
    sensitive frees Command WriteSetting(WriteSettingRequest) -> WriteSettingResponse, key(entity, "the settings");
}

/// Returns the key of the entity that holds the settings. No account can have this name.
fn entity<R>(_: &R) -> String {
    "_settings".into()
}

/// The encrypted value of each setting, by the setting's key.
static VALUES: Table<String, SealedValue> = Table::new("settings");
/// A counter that increases whenever a setting changes.
static REVISION: Row<u64> = Row::new("settings_revision");

/// An upper bound on the number of settings. No binary declares this many.
const SETTINGS_MAX: usize = 10_000;

#[derive(Serialize, Deserialize)]
struct SealedValue {
    value: Bytes,
    updated: Time,
}

api_types! {
    /// Reads the values of all settings.
    pub struct ReadSettingsRequest {
        /// The revision that the node already has.
        pub revision: Option<u64>,
    }

    /// The current values.
    pub struct ReadSettingsResponse {
        pub revision: u64,
        /// The values, or none if the revision has not changed.
        pub settings: Option<Vec<StoredSetting>>,
    }

    /// The stored value of one setting.
    pub struct StoredSetting {
        pub key: String,
        pub value: String,
        pub updated: Time,
    }

    /// Sets or removes a value that has been validated.
    pub struct WriteSettingRequest {
        pub key: String,
        pub value: Option<String>,
    }

    /// The time of the change.
    pub struct WriteSettingResponse {
        pub updated: Time,
    }
}

/// Adds the rows and endpoints to the registry.
pub fn declare(registry: Service) -> Service {
    registry.table(&VALUES).row(&REVISION).query(read).command(write)
}

fn read(view: &View, request: ReadSettingsRequest) -> Result<ReadSettingsResponse> {
    let revision = view.get_or_default(&REVISION)?;
    if request.revision == Some(revision) {
        return Ok(ReadSettingsResponse { revision, settings: None });
    }
    let open = |(key, sealed): (String, SealedValue)| {
        let value = String::from_utf8_lossy(&view.open(&key, &sealed.value)?).into_owned();
        Ok(StoredSetting { key, value, updated: sealed.updated })
    };
    let settings = view.scan(&VALUES).take(SETTINGS_MAX)?.into_iter().map(open).collect::<Result<_>>()?;
    Ok(ReadSettingsResponse { revision, settings: Some(settings) })
}

fn write(tx: &mut Tx, WriteSettingRequest { key, value }: WriteSettingRequest) -> Result<WriteSettingResponse> {
    let updated = tx.now();
    match value {
        Some(value) => {
            let value = tx.seal(&key, value.as_bytes());
            tx.put_at(&VALUES, &key, &SealedValue { value, updated })?;
        }
        None => tx.delete_at(&VALUES, &key)?,
    }
    let revision = tx.get_or_default(&REVISION)?;
    tx.put(&REVISION, &(revision + 1))?;
    Ok(WriteSettingResponse { updated })
}
