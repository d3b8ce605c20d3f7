//! The former name of [`crate::coerce`], which is kept so that existing programs compile.

use crate::coerce::{Coercer, CoercionError};
use serde_json::Value;

pub use crate::coerce::{FieldInfo, Origin, merge};

#[deprecated(note = "renamed to `CoercionErrorKind`")]
pub use crate::coerce::CoercionErrorKind as Told;

#[deprecated(note = "renamed to `Coercer`")]
pub type Fit = Coercer;

#[deprecated(note = "renamed to `CoercionError`")]
pub type Misfit = CoercionError;

impl Coercer {
    #[deprecated(note = "renamed to `coerce`")]
    pub fn take(&self, value: Value, origin: Origin) -> Result<Value, CoercionError> {
        self.coerce(value, origin)
    }

    #[deprecated(note = "renamed to `coerce_partial`")]
    pub fn take_part(&self, value: Value, origin: Origin) -> Result<Value, CoercionError> {
        self.coerce_partial(value, origin)
    }

    #[deprecated(note = "renamed to `render`")]
    pub fn show(&self, value: Value) -> Value {
        self.render(value)
    }
}
