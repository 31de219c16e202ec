//! Registers components, resources and events, and checks that no two types have the same code.

use super::App;
use crate::rules::registered::{ComponentInfo, ResourceInfo};
use crate::schema::{Role, StoredType};
use crate::type_info::TypeInfo;
use crate::{Message, SetupError};

impl App {
    pub(crate) fn add_event(&mut self, ty: &TypeInfo) -> &mut Self {
        if self.claim(ty) {
            self.events.insert(ty.code, self.codes[&ty.code].clone());
        }
        self
    }

    /// Rust code can only use a component that has its Rust type, so that replaces a class.
    pub(crate) fn add_component(&mut self, new: ComponentInfo) -> &mut Self {
        let is_new = self.store_type(&new.ty, Role::Component);
        let known = self.components.get(&new.ty.code).filter(|known| known.ty.id().is_some() != new.ty.id().is_some());
        if let Some(known) = known.filter(|known| known.seen_by != new.seen_by) {
            self.errors.push(SetupError::TwoDefinitions {
                name: new.ty.name,
                first: known.ty.path,
                second: new.ty.path,
            });
        }
        if is_new || known.is_some() && new.ty.id().is_some() {
            self.components.insert(new.ty.code, new);
        }
        self
    }

    pub(crate) fn add_resource(&mut self, new: ResourceInfo) -> &mut Self {
        let is_new = self.store_type(&new.ty, Role::Resource);
        if is_new || self.resources.get(&new.ty.code).is_some_and(|known| known.ty.id() < new.ty.id()) {
            self.resources.insert(new.ty.code, new);
        }
        self
    }

    /// Returns whether the type's code is free, or already its own.
    fn claim(&mut self, new: &TypeInfo) -> bool {
        let owner = self.codes.entry(new.code).or_insert_with(|| new.clone());
        let (name, first, second) = (new.name, owner.path, new.path);
        let error = match (owner.id(), new.id()) {
            _ if owner.name != name => SetupError::SameCode { first: owner.name, second: name },
            (a, b) if a == b && (a.is_some() || first == second) => return true,
            (None, None) | (Some(_), Some(_)) => SetupError::SameName { name: name.to_owned(), first, second },
            _ if !owner.has_shape_of(new) => SetupError::TwoDefinitions { name, first, second },
            (Some(_), None) => return true,
            (None, Some(_)) => {
                *owner = new.clone();
                return true;
            }
        };
        self.errors.push(error);
        false
    }

    pub(crate) fn store<M: Message>(&mut self, role: Role) -> bool {
        self.store_type(&TypeInfo::of::<M>(), role)
    }

    /// Adds a type to the stored schema. Returns whether it is new there.
    pub(crate) fn store_type(&mut self, ty: &TypeInfo, role: Role) -> bool {
        let is_new = self.claim(ty) && self.stored_codes.insert((role, ty.code));
        if is_new {
            self.stored.push(StoredType { role, name: ty.name.to_owned(), versions: ty.versions() });
        }
        is_new
    }
}
