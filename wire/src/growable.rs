//! API types that can gain fields after their release.
//!
//! The binary codec writes a plain struct as its fields in order, so one more field changes every payload hash and
//! makes every stored reply unreadable. A *growable* struct is written as a field count followed by that many fields,
//! and trailing fields that have their default value are left out. An appended field therefore changes no bytes until
//! it is set, and bytes that were written before it existed decode with its default.

/// The JSON Schema keyword that marks a type of [`api_types!`](crate::api_types).
pub const GROWABLE: &str = "x-commons-growable";

#[doc(hidden)]
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Returns how many fields the codec writes, given which of them have their default value.
#[inline]
pub fn written_fields(defaults: &[bool]) -> usize {
    defaults.iter().rposition(|is_default| !is_default).map_or(0, |last| last + 1)
}

/// Declares request, response and nested structs to which a later release can append fields.
///
/// Each struct is `#[serde(default)]`, derives `Clone`, `Debug`, `Default`, `PartialEq`,
/// `Serialize`, `Deserialize` and `JsonSchema`, and has one chainable setter for each field. The type of every field
/// must implement the same traits. Of serde's field attributes, use only `rename`.
///
/// ```
/// wire::api_types! {
///     /// Finds notes.
///     pub struct FindRequest {
///         /// The text to look for.
///         pub text: String,
///         /// The most notes to return.
///         pub limit: u32,
///     }
/// }
/// let request = FindRequest { text: "milk".into(), ..Default::default() }.limit(5);
/// assert_eq!((request.text.as_str(), request.limit), ("milk", 5));
/// ```
///
/// After a release, fields are only appended: none is removed, moved or given another type. An appended field changes
/// neither the payload hash nor the stored reply of a call that leaves it at its default, and callers that write
/// `..Default::default()` still compile.
#[macro_export]
macro_rules! api_types {
    ($(
        $(#[$($attribute:tt)*])*
        $visibility:vis struct $name:ident {
            $($(#[$($field_attribute:tt)*])* pub $field:ident: $type:ty),* $(,)?
        }
    )*) => {$(
        #[derive(Clone, Debug, Default, PartialEq, ::serde::Serialize, ::serde::Deserialize, ::schemars::JsonSchema)]
        $(#[$($attribute)*])*
        // With `remote`, serde derives inherent functions, which the trait implementations below call for JSON.
        #[serde(default, remote = "Self")]
        #[schemars(!remote, extend("x-commons-growable" = true))]
        $visibility struct $name {
            $($(#[$($field_attribute)*])* pub $field: $type,)*
        }

        #[allow(dead_code, clippy::wrong_self_convention, clippy::should_implement_trait)]
        impl $name {$(
            #[doc = concat!("Sets `", stringify!($field), "`.")]
            #[must_use]
            pub fn $field(mut self, value: $type) -> Self {
                self.$field = value;
                self
            }
        )*}

        #[allow(unused_mut, unused_variables)]
        const _: () = {
            use $crate::__private::serde::{self, de, ser::SerializeSeq};
            // Macros are not hygienic for type names, so these must differ from any name that a service might choose.
            use ::std::result::Result as __Result;

            impl serde::Serialize for $name {
                fn serialize<__S: serde::Serializer>(&self, serializer: __S) -> __Result<__S::Ok, __S::Error> {
                    if const { $crate::codec::may_be_codec::<__S::Error>() } && $crate::codec::is_codec::<__S::Error>() {
                        let count = $crate::__private::written_fields(&[$($crate::__private::is_default(&self.$field)),*]);
                        let mut fields = serializer.serialize_seq(Some(count))?;
                        let mut remaining = 0..count;
                        $(if remaining.next().is_some() {
                            fields.serialize_element(&self.$field)?;
                        })*
                        return fields.end();
                    }
                    $name::serialize(self, serializer)
                }
            }

            struct GrowableVisitor;

            impl<'de> de::Visitor<'de> for GrowableVisitor {
                type Value = $name;

                fn expecting(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                    f.write_str(stringify!($name))
                }

                fn visit_seq<__A: de::SeqAccess<'de>>(self, mut fields: __A) -> __Result<$name, __A::Error> {
                    let value = $name { $($field: fields.next_element()?.unwrap_or_default()),* };
                    match fields.size_hint() {
                        Some(1..) => Err(de::Error::custom("the value has fields of a newer release")),
                        _ => Ok(value),
                    }
                }
            }

            impl<'de> serde::Deserialize<'de> for $name {
                fn deserialize<__D: serde::Deserializer<'de>>(deserializer: __D) -> __Result<Self, __D::Error> {
                    if const { $crate::codec::may_be_codec::<__D::Error>() } && $crate::codec::is_codec::<__D::Error>() {
                        return deserializer.deserialize_seq(GrowableVisitor);
                    }
                    $name::deserialize(deserializer)
                }
            }
        };
    )*};
}

#[cfg(test)]
mod tests {
    use crate::codec::{decode, encode};
    use crate::limits::{Bound, Limits};
    use serde_json::json;

    crate::api_types! {
        pub struct Line { pub text: String }
        pub struct Page { pub lines: Vec<Line>, pub number: u32 }
        pub struct GrownLine { pub text: String, pub bold: bool }
        pub struct GrownPage { pub lines: Vec<GrownLine>, pub number: u32, pub footer: Option<String> }
        pub struct Empty {}
        /// A link.
        pub struct Link {
            pub r#type: String,
            #[serde(rename = "shortURL")]
            #[schemars(transform = Bound::bytes(1, 4).on())]
            pub short_url: String,
        }
    }

    #[test]
    fn an_appended_field_changes_no_bytes_until_it_is_set() {
        let old = Page::default().lines(vec![Line::default().text("a".into()), Line::default()]).number(7);
        let new =
            GrownPage::default().lines(vec![GrownLine::default().text("a".into()), GrownLine::default()]).number(7);
        let bytes = encode(&old).unwrap();
        assert_eq!(bytes, [1, 2, 2, 1, 1, b'a', 0, 7]);
        assert_eq!(encode(&new).unwrap(), bytes);
        assert_eq!(decode::<GrownPage>(&bytes).unwrap(), new);
        assert_eq!(decode::<Line>(&encode(&Empty::default()).unwrap()).unwrap(), Line::default());
    }

    #[test]
    fn an_older_reader_refuses_a_field_that_it_lacks() {
        let new = GrownPage::default().footer(Some(String::new()));
        let bytes = encode(&new).unwrap();
        assert_eq!(decode::<GrownPage>(&bytes).unwrap(), new);
        assert!(decode::<Page>(&bytes).unwrap_err().to_string().contains("newer release"));
    }

    #[test]
    fn a_growable_struct_has_the_json_schema_and_limits_of_a_plain_struct() {
        assert_eq!(serde_json::to_value(Link::default()).unwrap(), json!({"type": "", "shortURL": ""}));
        let link: Link = serde_json::from_value(json!({"shortURL": "abc"})).unwrap();
        assert_eq!(link, Link::default().short_url("abc".into()));
        let schema = schemars::schema_for!(Link).to_value();
        assert_eq!((&schema["title"], &schema["description"]), (&json!("Link"), &json!("A link.")));
        assert_eq!(schema[super::GROWABLE], true);
        Limits::of(&schema).check(&link).unwrap();
        assert_eq!(Limits::of(&schema).check(&Link::default()).unwrap_err().field, "shortURL");
    }
}
