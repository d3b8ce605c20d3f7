//! The hooks with which a service declares what the restore of an account must not undo.
//!
//! `commons restore` runs them in its own process, on the exported rows of the backup and of the account that it
//! replaces. The cluster keeps their results for later commands, so a hook must give the same result in every release.

use crate::runtime::broken_row;
use crate::runtime::portable::Portable;
use crate::table::Layout;
use crate::{Request, Result, Row, Service, Stored, Table, TableKey};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// What a row means for signing in.
#[derive(Debug, PartialEq)]
pub enum Access {
    /// A session, link or code, with the bytes that identify it within its entity. A restore leaves the row out if it
    /// has been ended or used since.
    Credential(Vec<u8>),
    /// A user who may sign in. A restore reports those who have lost that right since. `identity` distinguishes the
    /// user from others who have had the same id.
    User { id: String, identity: String },
}

pub type AccessHook = fn(&Portable) -> Result<Option<Access>>;

/// A summary of what one entity has done that must not be done again. The default is that of an absent entity.
pub trait Effects: Default + PartialEq + Serialize + DeserializeOwned {
    /// The name under which the summaries are stored. No two services may use the same one.
    const NAME: &'static str;
    /// The command that tells a restored entity what it has done. Nodes must accept it as a step of a restore.
    type Mark: Request;

    /// Adds one of the entity's rows to the summary.
    fn add(&mut self, row: &Portable) -> Result<()>;

    /// Compares the entity in the backup with the one that it replaces, and returns a command if one is needed.
    fn mark(entity: &str, restored: &Self, replaced: &Self) -> Option<Self::Mark>;
}

/// The functions of an [`Effects`] type, for summaries in JSON. `null` stands for the default summary.
#[derive(Clone, Copy)]
pub struct EffectsHook {
    pub name: &'static str,
    pub endpoint: &'static str,
    pub add: fn(&Value, &Portable) -> Result<Value>,
    pub mark: fn(&str, &Value, &Value) -> Result<Option<Value>>,
}

#[derive(Clone, Copy, Default)]
pub struct Hooks {
    pub access: Option<AccessHook>,
    pub effects: Option<EffectsHook>,
}

#[doc(hidden)]
impl Service {
    /// Declares which rows let somebody sign in, so that a restore does not give back access that has ended.
    pub fn restore_keeps_access(mut self, hook: AccessHook) -> Service {
        self.restore.access = Some(hook);
        self
    }

    /// Declares what the service's entities must not do again after a restore.
    pub fn restore_keeps_effects<E: Effects>(mut self) -> Service {
        let hook = EffectsHook { name: E::NAME, endpoint: E::Mark::ENDPOINT, add: add::<E>, mark: mark::<E> };
        self.restore.effects = Some(hook);
        self
    }

    pub fn restore_hooks(&self) -> Hooks {
        self.restore
    }
}

fn add<E: Effects>(summary: &Value, row: &Portable) -> Result<Value> {
    let mut effects: E = parse(summary)?;
    effects.add(row)?;
    Ok(if effects == E::default() { Value::Null } else { json!(effects) })
}

fn mark<E: Effects>(entity: &str, restored: &Value, replaced: &Value) -> Result<Option<Value>> {
    Ok(E::mark(entity, &parse(restored)?, &parse(replaced)?).map(|request| json!(request)))
}

fn parse<E: Effects>(summary: &Value) -> Result<E> {
    if summary.is_null() { Ok(E::default()) } else { E::deserialize(summary).map_err(|why| broken_row(E::NAME, why)) }
}

/// Returns the value of an exported row, if it is `row`.
pub fn value_of<V: Stored>(row: &Row<V>, exported: &Portable) -> Result<Option<V>> {
    decode(&row.layout, exported)
}

/// Returns the value of an exported row, if it belongs to `table`.
pub fn value_in<K: TableKey, V: Stored>(table: &Table<K, V>, exported: &Portable) -> Result<Option<V>> {
    decode(&table.layout, exported)
}

fn decode<V: Stored>(layout: &Layout<V>, exported: &Portable) -> Result<Option<V>> {
    if exported.table != layout.name {
        return Ok(None);
    }
    let Portable { version, due_ns, .. } = *exported;
    layout
        .decode(&crate::runtime::value::Value { version, due_ns, payload: exported.content.0.clone().into() })
        .map(Some)
}
