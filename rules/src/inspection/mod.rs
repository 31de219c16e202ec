//! Describes stored values for operators: `admin entity`, `admin region resources`, `admin service keys` and the
//! console's inspector. It only reads. Filters and pages are in `marchland-admin`.
//!
//! | File | Job |
//! |---|---|
//! | `fields.rs` | values as the game's source spells them, and the fields that a filter can name |
//! | `keys.rs` | lists a service's keys, and the records of one key |
//! | `row_keys.rs` | reads the key of a row |

mod fields;
pub(crate) mod keys;
mod row_keys;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use marchland_region_core::{Describe, Game, Record, Timer};
use serde_json::{Value as Json, json};

use crate::ctx::characters::Account;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::goods::holdings::Holdings;
use crate::goods::{BoundTo, Goods, Lot};
use crate::schedule::Running;
use crate::schema::{Role, Shape, Type, Types};
use crate::service::export::unread_value;
use crate::time::millis;
use crate::type_info::TypeInfo;
use crate::work::timers::Pending;
use crate::{Message, Rules, code_of};

/// Serves one query.
pub(crate) struct Describer<'a> {
    rules: &'a Rules,
    /// The only component of the framework that is shown as it is stored.
    account: TypeInfo,
    /// Describing a type takes longer than decoding a value.
    described: RefCell<BTreeMap<u32, Rc<Types>>>,
}

impl<'a> Describer<'a> {
    pub(crate) fn new(rules: &'a Rules) -> Self {
        Self { rules, account: TypeInfo::of::<Account>(), described: RefCell::default() }
    }

    fn type_of(&self, code: u32) -> Option<&TypeInfo> {
        let app = &self.rules.app;
        let account = (code == Account::CODE).then_some(&self.account);
        app.codes.get(&code).or_else(|| app.services.own_types.get(&code)).or(account)
    }

    fn name_of(&self, code: u32) -> String {
        self.type_of(code).map_or_else(|| self.rules.exported_name(code), |ty| ty.name.to_owned())
    }

    fn types(&self, ty: &TypeInfo) -> Rc<Types> {
        self.described.borrow_mut().entry(ty.code).or_insert_with(|| Rc::new(ty.types())).clone()
    }

    fn decode(&self, ty: &TypeInfo, stored: &[u8]) -> Option<Json> {
        fields::shown(&self.types(ty), ty.name, &ty.to_plain(stored).ok()?)
    }

    /// For a type that only earlier rules had, as after `publish --back`.
    fn decode_former(&self, code: u32, stored: &[u8]) -> Option<Json> {
        let (Shape { root, types }, plain) = self.rules.inherited.former_value(code, stored)?;
        fields::shown(types, root, plain)
    }

    /// A value that cannot be read is shown as its bytes.
    fn value(&self, code: u32, stored: &[u8]) -> Json {
        let value = self.type_of(code).map_or_else(|| self.decode_former(code, stored), |ty| self.decode(ty, stored));
        value.unwrap_or_else(|| unread_value(stored))
    }

    fn fields_of(&self, code: u32) -> Option<Json> {
        let shape = |types: &Types, root: &str| fields::shape(types, &Type::Named(root.to_owned()), &mut Vec::new());
        match self.type_of(code) {
            Some(ty) => Some(shape(&self.types(ty), ty.name)),
            None => self.rules.inherited.former_type(code)?.versions.last().map(|it| shape(&it.types, &it.root)),
        }
    }

    fn timer_json(&self, code: u32, body: &[u8], running: Option<&Running>, has_failed: bool) -> Json {
        json!({
            "message": self.name_of(code),
            "fields": self.value(code, body),
            "key": running.map(|running| &running.key),
            "every_ms": running.and_then(|running| running.period).map(millis),
            "has_failed": has_failed,
        })
    }

    /// `place` is the name of a slot, or `None` for what an entity carries.
    fn lots(&self, goods: Goods, place: Option<&str>) -> Vec<Json> {
        let assets = &self.rules.app.goods.assets;
        let describe = |lot: Lot| {
            let data = assets.typed_data(&lot).map(|(ty, stored)| self.value(ty.code, &stored));
            let bound_to = lot.bound_to().map(|owner| match owner {
                BoundTo::Character { id } => format!("character {id}"),
                BoundTo::Account { number } => format!("account {number}"),
            });
            json!({
                "asset": lot.asset,
                "count": lot.count,
                "item": lot.item.map(|item| item.to_string()),
                "data": data,
                "bound_to": bound_to,
                "place": place,
            })
        };
        assets.current(goods).lots.into_iter().map(describe).collect()
    }
}

impl Describe for Describer<'_> {
    fn component(&self, tag: u32, bytes: &[u8]) -> Option<String> {
        match self.type_of(tag) {
            Some(ty) => Some(self.decode(ty, bytes)?.to_string()),
            // A wrapped game describes its own components.
            None if tag < FRAMEWORK_CODE => self.rules.component_json(tag, bytes),
            None => Some(self.decode_former(tag, bytes)?.to_string()),
        }
    }

    fn shape(&self, tag: u32) -> Option<String> {
        Some(self.fields_of(tag)?.to_string())
    }

    fn bases(&self, tag: u32) -> Vec<&'static str> {
        self.type_of(tag).and_then(|ty| self.types(ty).notes.bases.get(ty.name).cloned()).unwrap_or_default()
    }

    fn is_built_in(&self, tag: u32) -> bool {
        self.type_of(tag).is_some_and(TypeInfo::is_built_in)
    }

    fn former(&self) -> [Vec<(u32, String)>; 2] {
        [Role::Component, Role::Resource].map(|role| {
            let former = self.rules.inherited.former.iter().filter(|ty| ty.role == role);
            former.map(|ty| (code_of(&ty.name), ty.name.clone())).collect()
        })
    }

    fn resource(&self, tag: u32, bytes: Option<&[u8]>) -> Option<String> {
        let Some(resource) = self.rules.app.resources.get(&tag) else {
            return Some(self.decode_former(tag, bytes?)?.to_string());
        };
        Some(self.decode(&resource.ty, bytes.unwrap_or(&resource.stored_default))?.to_string())
    }

    fn timer(&self, owner: &Record, timer: &Timer) -> Option<String> {
        if timer.code < FRAMEWORK_CODE {
            return None;
        }
        let pending = owner.get::<Stored<Pending>>().map(|stored| stored.0);
        let body = Pending::body(pending.as_ref(), timer)?;
        let (running, has_failed) = pending.as_ref().and_then(|pending| pending.state_of(timer)).unwrap_or_default();
        Some(self.timer_json(timer.code, &body, running, has_failed).to_string())
    }

    fn goods(&self, owner: &Record) -> Option<String> {
        let mut lots = self.lots(self.rules.assets().ok()?.in_record(owner), None);
        if let Some(Stored(holdings)) = owner.get::<Stored<Holdings>>() {
            lots.extend(self.lots(holdings.waiting, Some("waiting for room")));
        }
        Some(Json::from(lots).to_string())
    }
}
