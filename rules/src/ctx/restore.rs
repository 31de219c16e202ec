//! A game master's command that sets components of a character to their values in a backup.
//!
//! It is in neither the content hash nor a region's record. It never removes a component, because that may be the
//! only proof that a reward was claimed.

use std::collections::BTreeMap;

use marchland_region_core::{RESTORE_COMMAND, Restorable, Writer};

use super::transaction::{Settle, Touch};
use crate::schema::{Scalar, Type};
use crate::{App, Ctx, Entity, Message, OrRefuse, Result, SeenBy, code_of, refuse};

#[derive(Message)]
struct RestoredComponents {
    /// For the audit log.
    backup: u32,
    /// By name, the stored form in hex. That has a version, so it survives an upgrade while the command waits.
    components: BTreeMap<String, String>,
}

pub(crate) fn register(app: &mut App) {
    app.character_command(RESTORE_COMMAND, restore);
}

pub(crate) fn restorable(app: &App, code: u32) -> Restorable {
    let Some(component) = app.components.get(&code) else {
        return Restorable::No("it is not a component of the `App`");
    };
    let types = component.ty.types();
    let has = |scalar| types.definitions.values().flat_map(|it| &it.fields).any(|field| contains(&field.ty, scalar));
    // Such components mirror goods or the state of services.
    if component.ty.is_built_in() {
        Restorable::Internal
    } else if has(Scalar::Item) || app.goods.converted.contains(&code) {
        Restorable::No("it stands for goods, which come back only as a grant")
    } else if has(Scalar::Entity) {
        Restorable::No("it refers to entities, which may be gone or have another owner")
    } else if app.services.groups == 0 {
        Restorable::No("the game has no services; `app.services()` turns them on")
    } else {
        Restorable::Yes
    }
}

fn contains(ty: &Type, wanted: Scalar) -> bool {
    match ty {
        Type::Scalar(scalar) => *scalar == wanted,
        Type::Optional(value) | Type::List(value) => contains(value, wanted),
        Type::Map(key, value) => contains(key, wanted) || contains(value, wanted),
        Type::Named(_) => false,
    }
}

/// Has the effects of [`Ctx::insert`], without any code for each type.
fn restore(ctx: &mut Ctx<'_>, who: Entity, request: RestoredComponents) -> Result {
    let app = &ctx.rules.app;
    let slot = ctx.local(who)?;
    let mut hooks = Vec::new();
    for (name, stored_hex) in request.components {
        let code = code_of(&name);
        match restorable(app, code) {
            Restorable::Yes => {}
            Restorable::No(why) => return refuse(format!("{name} cannot be restored: {why}")),
            Restorable::Internal => return refuse(format!("{name} cannot be restored: it belongs to the framework")),
        }
        if !ctx.raw.has_component(who, code) {
            hooks.extend(app.hooks.added.get(&code).into_iter().flatten());
        }
        let seen_by = app.components[&code].seen_by;
        let settle: Option<Settle> = Some(|ctx, who, _| ctx.settle_component::<RestoredComponents>(who));
        let before = if seen_by == SeenBy::Server { None } else { ctx.owned_hash(slot, code) };
        ctx.touched.push(Touch { entity: who, slot, code, seen_by, before, settle });
        // The second write rounds the result of a migration, as a checkpoint would.
        let mut migrated = Writer::new();
        let is_set = hex::decode(&stored_hex).is_ok_and(|stored| ctx.raw.set_encoded(who, code, &stored))
            && ctx.raw.put_component_at(slot, code, &mut migrated)
            && ctx.raw.set_encoded(who, code, migrated.as_slice());
        is_set.or_refuse(format!("these rules cannot read the backup's {name}"))?;
    }
    hooks.into_iter().try_for_each(|hook| (hook.run)(ctx, who))?;
    // A restored component may show goods, or limit them.
    if app.goods.is_on { ctx.refresh_goods(who) } else { Ok(()) }
}
