//! The type of one value, and how two descriptions of a value are combined.

use serde_json::Value;

/// A set of the classes of values below, which do not overlap.
pub(super) type Classes = u16;
pub(super) const NULL: Classes = 1;
pub(super) const TIME: Classes = 1 << 1;
pub(super) const DATE: Classes = 1 << 2;
const OTHER_TEXT: Classes = 1 << 3;
pub(super) const INTEGER: Classes = 1 << 4;
const FRACTION: Classes = 1 << 5;
pub(super) const BOOLEAN: Classes = 1 << 6;
pub(super) const LIST: Classes = 1 << 7;
pub(super) const OBJECT: Classes = 1 << 8;
pub(super) const TEXT: Classes = TIME | DATE | OTHER_TEXT;
pub(super) const NUMBER: Classes = INTEGER | FRACTION;
pub(super) const ANY: Classes = NULL | TEXT | NUMBER | BOOLEAN | LIST | OBJECT;

/// The one type that a field has apart from null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The definition gives no type, or a choice of several.
    Any,
    Text,
    /// Text with the format `date-time`, or a time that `db` stamps.
    Time,
    /// Text with the format `date`.
    Date,
    /// The id of a record or of a user.
    Id,
    /// The id of a record in a table whose `id` is declared as an integer. It is stored as text.
    IntegerId,
    Integer,
    Number,
    Boolean,
    List,
    Object,
}

/// What a definition says about a value. The default says nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FieldType {
    /// The classes that the JSON Schema rules out.
    pub(super) excluded: Classes,
    /// The kind of an id, a reference or a field that `db` sets, whatever the JSON Schema says.
    pub(super) assigned: Option<Kind>,
    pub is_required: bool,
    /// Whether `db` sets the field to the time of a write.
    pub is_stamped: bool,
    /// Whether the table's `numbers` list the field.
    pub is_numbered: bool,
    /// Whether the table's `files` list the field.
    pub holds_files: bool,
    /// Whether the field has `x-order = "unaccent"`.
    pub is_alphabetical: bool,
    /// What a new record gets if it lacks the field.
    pub default: Option<Value>,
    /// The only values that the field can have, if the JSON Schema lists them.
    pub values: Option<Vec<Value>>,
    /// The type of a list's items.
    pub items: Option<Box<FieldType>>,
    pub(super) fields: Vec<(String, FieldType)>,
    /// The type of an object's undeclared fields, if the JSON Schema mentions them.
    pub(super) others: Option<Box<FieldType>>,
    pub(super) has_properties: bool,
}

impl FieldType {
    pub fn kind(&self) -> Kind {
        self.assigned.unwrap_or(match ANY & !self.excluded & !NULL {
            DATE => Kind::Date,
            TEXT => Kind::Text,
            INTEGER => Kind::Integer,
            NUMBER => Kind::Number,
            BOOLEAN => Kind::Boolean,
            LIST => Kind::List,
            OBJECT => Kind::Object,
            classes if classes & !DATE == TIME => Kind::Time,
            _ => Kind::Any,
        })
    }

    pub fn allows_null(&self) -> bool {
        self.excluded & NULL == 0
    }

    /// Whether the JSON Schema admits some text.
    pub fn allows_text(&self) -> bool {
        self.excluded & TEXT != TEXT
    }

    pub fn allows_list_or_object(&self) -> bool {
        self.excluded & (LIST | OBJECT) != LIST | OBJECT
    }

    /// Whether the field is a date, or a choice of a date and a time.
    pub fn allows_date(&self) -> bool {
        self.assigned.is_none() && self.excluded & DATE == 0
    }

    /// Returns the declared fields of an object.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &FieldType)> {
        self.fields.iter().map(|(name, field)| (name.as_str(), field))
    }

    /// Returns a declared field of an object.
    pub fn field(&self, name: &str) -> Option<&FieldType> {
        self.fields().find(|(known, _)| *known == name).map(|(_, field)| field)
    }

    /// Returns the type of what `name` leads to in a path, which continues into the items of lists.
    pub fn member(&self, name: &str) -> Option<&FieldType> {
        self.field(name).or(self.others.as_deref()).or_else(|| self.items.as_ref()?.member(name))
    }

    /// Returns this object, or that of a list's items, if it has properties and says nothing about other fields.
    pub fn closed_object(&self) -> Option<&FieldType> {
        match self.others {
            Some(_) => None,
            None if self.has_properties => Some(self),
            None => self.items.as_ref()?.closed_object(),
        }
    }

    /// Whether the object that `path` leads to can have undeclared names, although objects with properties are closed.
    pub fn is_open_at(&self, path: &[String]) -> bool {
        if !self.allows_list_or_object() {
            return false;
        }
        match path.split_first() {
            Some((name, rest)) => {
                self.member(name).map_or_else(|| self.closed_object().is_none(), |it| it.is_open_at(rest))
            }
            None => match (&self.others, &self.items) {
                (Some(others), _) => !others.is_impossible(),
                (None, items) => !self.has_properties && items.as_ref().is_none_or(|items| items.is_open_at(&[])),
            },
        }
    }

    pub(super) fn is_impossible(&self) -> bool {
        self.excluded & ANY == ANY
    }

    pub(super) fn declare(&mut self, name: &str) -> &mut FieldType {
        let at = self.fields.iter().position(|(known, _)| known == name).unwrap_or(self.fields.len());
        if at == self.fields.len() {
            self.fields.push((name.into(), FieldType::default()));
        }
        &mut self.fields[at].1
    }

    /// Narrows the type to the values that also fit `other`.
    pub(super) fn intersect(&mut self, mut other: FieldType) {
        self.excluded |= other.excluded;
        self.is_required |= other.is_required;
        self.default = self.default.take().or(other.default.take());
        self.values = self.values.take().into_iter().chain(other.values.take()).min_by_key(Vec::len);
        self.merge_members(other, FieldType::intersect);
    }

    /// Widens the type to the values that fit `other` instead. A field that only one of them describes keeps its type.
    pub(super) fn unite(&mut self, mut other: FieldType) {
        self.values = self.take_values().zip(other.take_values()).map(|(mut own, theirs)| {
            own.extend(theirs);
            own
        });
        let takes_any_object = [&*self, &other].iter().any(|it| it.excluded & OBJECT == 0 && !it.has_properties);
        self.excluded &= other.excluded;
        self.merge_members(other, FieldType::unite);
        self.has_properties &= !takes_any_object;
    }

    /// Declares the names that a `branch` adds to closed objects. It may not apply, so it narrows nothing.
    pub(super) fn add_nested_names(&mut self, branch: FieldType) {
        if let (Some(own), Some(theirs)) = (&mut self.items, branch.items) {
            own.add_nested_names(*theirs);
        }
        let is_closed = self.has_properties && self.others.is_none();
        for (name, theirs) in branch.fields {
            match self.fields.iter_mut().find(|(known, _)| *known == name) {
                Some((_, own)) => own.add_nested_names(theirs),
                None if is_closed => self.fields.push((name, FieldType::default())),
                None => {}
            }
        }
    }

    fn take_values(&mut self) -> Option<Vec<Value>> {
        self.values.take().or_else(|| (ANY & !self.excluded == NULL).then(|| vec![Value::Null]))
    }

    fn merge_members(&mut self, other: FieldType, merge: fn(&mut FieldType, FieldType)) {
        self.has_properties |= other.has_properties;
        self.is_alphabetical |= other.is_alphabetical;
        for (own, theirs) in [(&mut self.items, other.items), (&mut self.others, other.others)] {
            match (own.as_deref_mut(), theirs) {
                (Some(own), Some(theirs)) => merge(own, *theirs),
                (None, theirs) => *own = theirs,
                (Some(_), None) => {}
            }
        }
        for (name, theirs) in other.fields {
            match self.fields.iter_mut().find(|(known, _)| *known == name) {
                Some((_, own)) => merge(own, theirs),
                None => self.fields.push((name, theirs)),
            }
        }
    }
}
