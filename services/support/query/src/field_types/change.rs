//! Finds the changes of a definition after which the same condition can match other records.

use super::{FieldType, Kind, Openness, TableTypes};

impl TableTypes {
    /// Describes how the type or the default of a top-level field differs from the `old` definition, at any depth. The
    /// description is a clause such as "whose type changes". `name` may be an old name of the field.
    pub fn change_since(&self, old: &TableTypes, name: &str) -> Option<&'static str> {
        let unknown = FieldType::default();
        let after = self.get(name).unwrap_or(&unknown);
        match self.field_in(old, name) {
            Some(before) => after.change_since(before),
            None => after.change_of_undeclared(old.openness == Openness::Open),
        }
    }

    /// Returns the declaration that the `old` definition has for a field, under any of its names.
    pub fn field_in<'a>(&self, old: &'a TableTypes, name: &str) -> Option<&'a FieldType> {
        let name = self.current(name);
        old.get(name).or_else(|| old.fields().find(|(known, _)| self.current(known) == name).map(|(_, field)| field))
    }
}

impl FieldType {
    fn change_since(&self, old: &FieldType) -> Option<&'static str> {
        if self.default != old.default {
            return Some(if old.default.is_none() { GAINS_DEFAULT } else { "whose default changes" });
        }
        if self.comparison() != old.comparison() {
            return Some("whose type changes");
        }
        let unknown = FieldType::default();
        for (after, before) in [(&self.items, &old.items), (&self.others, &old.others)] {
            // A schema that admits no other fields gives them no type.
            let [after, before] = [after, before].map(|it| it.as_deref().filter(|it| !it.is_impossible()));
            if after.or(before).is_some()
                && let Some(change) = after.unwrap_or(&unknown).change_since(before.unwrap_or(&unknown))
            {
                return Some(change);
            }
        }
        let of_declared = self.fields().find_map(|(name, after)| match old.field(name) {
            Some(before) => after.change_since(before),
            None => after.change_of_undeclared(old.is_open_at(&[])),
        });
        let mut removed = old.fields().filter(|(name, _)| self.field(name).is_none() && self.is_open_at(&[]));
        of_declared.or_else(|| removed.find_map(|(_, before)| unknown.change_since(before)))
    }

    /// Describes the first declaration of a field. Unless its object `was_open`, no condition could test the field, so
    /// only a default is a change.
    fn change_of_undeclared(&self, was_open: bool) -> Option<&'static str> {
        if was_open { self.change_since(&FieldType::default()) } else { self.default.as_ref().map(|_| GAINS_DEFAULT) }
    }

    /// Returns the kind as which values are compared.
    fn comparison(&self) -> Kind {
        match self.kind() {
            Kind::Id => Kind::Text,
            Kind::Integer => Kind::Number,
            kind => kind,
        }
    }
}

const GAINS_DEFAULT: &str = "whose new default reaches the stored records that lack it";
