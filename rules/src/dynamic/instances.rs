//! Templates, and the parameters of an instance. The calls are in [`instances::encoded`](crate::instances::encoded).

use crate::data::Encoded;
use crate::hook::RegionReceiver;
use crate::instances::Template;
use crate::map::blueprint::encoded_spawner;
use crate::schema::Role;
use crate::type_info::TypeInfo;
use crate::{Bytes, Ctx, MapObject, Result};

/// Each method is like the one without `encoded`, but its hook gets or returns stored forms.
#[doc(hidden)]
impl Template<Encoded> {
    pub fn described(name: &'static str, parameters: TypeInfo) -> Self {
        Self::with_parameters(name, parameters, |ty, plain| Ok(ty.to_stored(plain)))
    }

    /// The hooks that are added from now on get this name.
    pub fn naming(mut self, name: &'static str) -> Self {
        self.handler_name = Some(name);
        self
    }

    pub fn on_opened_encoded(mut self, hook: impl Fn(&mut Ctx<'_>, &[u8]) -> Result + Send + Sync + 'static) -> Self {
        self.plan.opened.push(RegionReceiver { name: self.handler_name.unwrap_or_default(), run: Box::new(hook) });
        self
    }

    pub fn on_encoded(
        mut self,
        message: TypeInfo,
        handler: impl Fn(&mut Ctx<'_>, &[u8]) -> Result + Send + Sync + 'static,
    ) -> Self {
        let receiver = RegionReceiver { name: self.handler_name.unwrap_or_default(), run: Box::new(handler) };
        self.plan.messages.insert(message.code, receiver);
        self.register.push(Box::new(move |app| _ = app.store_type(&message, Role::Message)));
        self
    }

    pub fn map_object_encoded(
        mut self,
        selector: &'static str,
        components: impl Fn(&MapObject) -> Result<Vec<Encoded>> + Send + Sync + 'static,
    ) -> Self {
        self.plan.spawners.push((selector, encoded_spawner(components)));
        self
    }

    pub fn check_encoded(mut self, check: impl Fn(&[u8]) -> Result + Send + Sync + 'static) -> Self {
        self.plan.check = Box::new(check);
        self
    }
}

#[doc(hidden)]
impl Ctx<'_> {
    pub fn encoded_parameters(&self, code: u32) -> Result<&Bytes> {
        self.stored_parameters(code)
    }
}
