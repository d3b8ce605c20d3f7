//! [`Resources`], the objects that a node shares between all calls, such as its settings or a script engine.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

/// Holds at most one object of each type. Services read it with [`NodeContext::resource`](crate::NodeContext::resource).
///
/// A service that needs something which only a node can do defines a type for it, usually a wrapper of a trait object.
/// The node inserts the real one at startup, and tests insert theirs with [`Sandbox::provide`](crate::Sandbox::provide).
#[derive(Clone, Default)]
pub struct Resources {
    objects: Arc<RwLock<BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>>>,
}

impl Resources {
    /// Inserts an object, replacing any earlier one of its type.
    pub fn insert<T: Send + Sync + 'static>(&self, object: Arc<T>) {
        self.objects.write().unwrap_or_else(PoisonError::into_inner).insert(TypeId::of::<T>(), object);
    }

    /// Returns the object of this type.
    pub fn get<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        let objects = self.objects.read().unwrap_or_else(PoisonError::into_inner);
        objects.get(&TypeId::of::<T>())?.clone().downcast().ok()
    }

    /// Returns the object of this type, and creates it first if there is none.
    pub fn get_or_default<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        self.get().unwrap_or_else(|| {
            let mut objects = self.objects.write().unwrap_or_else(PoisonError::into_inner);
            let object = objects.entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default()));
            object.clone().downcast().expect("an object is stored under its own type")
        })
    }
}
