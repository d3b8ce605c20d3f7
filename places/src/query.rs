//! Resolves a query such as `London`, `London, UK` or `Paris, Texas` to the place that is most likely meant.

use crate::atlas::Id;
use crate::{Atlas, Place, fold};

/// Common country names that GeoNames lacks, in folded form, each with its ISO code.
const ALSO_CALLED: &[(&str, &str)] = &[
    ("america", "US"),
    ("bosnia", "BA"),
    ("britain", "GB"),
    ("burma", "MM"),
    ("cape verde", "CV"),
    ("congo", "CD"),
    ("cote divoire", "CI"),
    ("czech republic", "CZ"),
    ("drc", "CD"),
    ("east timor", "TL"),
    ("great britain", "GB"),
    ("holland", "NL"),
    ("korea", "KR"),
    ("macau", "MO"),
    ("macedonia", "MK"),
    ("netherlands", "NL"),
    ("swaziland", "SZ"),
    ("turkey", "TR"),
    ("turkiye", "TR"),
    ("uae", "AE"),
    ("uk", "GB"),
    ("united states of america", "US"),
    ("vatican city", "VA"),
];

impl Atlas {
    /// Finds the most likely place for a name, which may be followed by a region or a country after commas. A place's
    /// primary name ranks above an alternative name, and then the larger population wins.
    pub fn find(&self, text: &str) -> Option<Place<'_>> {
        // Try the whole text first, because a name such as `Washington, D.C.` contains a comma.
        if let Some(id) = self.ids(&fold(text)).next() {
            return Some(self.place(id));
        }
        let mut parts = text.split([',', '،', '、', '，']).map(fold).filter(|part| !part.is_empty());
        let name = parts.next()?;
        let within: Vec<String> = parts.collect();
        self.ids(&name).find(|id| within.iter().all(|part| self.lies_in(*id, part))).map(|id| self.place(id))
    }

    /// All places that have this name, in the order of [`Atlas::find`].
    pub fn named(&self, name: &str) -> impl Iterator<Item = Place<'_>> {
        self.ids(&fold(name)).map(|id| self.place(id))
    }

    /// Returns whether `folded` is the name or code of the place's region, or the name, ISO code or nickname of its
    /// country.
    fn lies_in(&self, id: Id, folded: &str) -> bool {
        let (region, country) = self.within(id);
        let called = |name: &str| fold(name) == folded;
        called(&region.name)
            || called(&region.code)
            || called(&country.name)
            || called(&country.code)
            || called(&country.iso3)
            || ALSO_CALLED.iter().any(|(name, code)| *name == folded && *code == country.code)
    }
}
