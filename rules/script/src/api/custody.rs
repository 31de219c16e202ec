//! Explains the slots of a script's service to game masters.

use marchland::dynamic::{Confiscated, CustodyHooks, KeyName, Owners};

use super::Function;
use super::convert::{MessageClass, NULL, Stored};
use crate::handler::{Handler, signatures};
use crate::run::{Env, Outcome, Scope, misuse};

signatures! {
    OnConfiscated: "func(cx: ServiceCtx, state: *, slot: String)";
    SlotOwners: "func(cx: ServiceCtx, state: *, slot: String, source: CharacterId) -> Array";
    NameKey: "func(cx: ServiceCtx, key: String) -> String";
}

fn state_of(service: &MessageClass, hook: &Handler) -> Outcome<MessageClass> {
    if hook.classes[0].ty.code != service.ty.code {
        return misuse(format!("the state of {} must have the class {}", hook.name, service.ty.name));
    }
    Ok(service.clone())
}

impl Env<'_, '_, '_> {
    fn confiscated_hook(&mut self, service: &MessageClass, hook: Handler) -> Outcome<Confiscated> {
        let (state, default) = (state_of(service, &hook)?, self.default_state(&hook)?);
        Ok(Box::new(move |cx, slot| {
            cx.with_encoded_state(&default, |cx, stored| {
                hook.run(Scope::Service(cx), |e| {
                    let object = e.decode(&state.layout, stored)?;
                    hook.call_in(e, (object, slot))?;
                    Ok((e.encode(&state.layout, object)?.into(), ()))
                })
            })
        }))
    }

    fn owners_hook(&mut self, service: &MessageClass, hook: Handler) -> Outcome<Owners> {
        let (state, default) = (state_of(service, &hook)?, self.default_state(&hook)?);
        Ok(Box::new(move |cx, slot, source| {
            cx.with_encoded_state(&default, |cx, stored| {
                let owners = hook.call(Scope::Service(cx), (Stored(state.clone(), stored), slot, source))?;
                Ok((stored.to_vec().into(), owners))
            })
        }))
    }

    fn custody_hooks(
        &mut self,
        service: &MessageClass,
        confiscated: Option<OnConfiscated>,
        key_name: Option<NameKey>,
    ) -> Outcome<CustodyHooks> {
        let name = |NameKey(hook)| -> KeyName { Box::new(move |cx, key| hook.call(Scope::Service(cx), (key,))) };
        Ok(CustodyHooks {
            confiscated: confiscated.map(|hook| self.confiscated_hook(service, hook.0)).transpose()?,
            key_name: key_name.map(name),
            ..CustodyHooks::default()
        })
    }
}

pub(super) const APP: &[Function] = functions! {
    /// Lets game masters confiscate a service's slot from the character that has filled it alone, its `source`.
    /// `confiscated` then updates the state, or refuses. `key_name` names a key for people, and cannot read its rows.
    /// `owners` returns other ids than `source`, which is null if there is none.
    fn custody(
        e,
        service: MessageClass,
        confiscated: Option<OnConfiscated> = NULL,
        key_name: Option<NameKey> = NULL,
        owners: Option<SlotOwners> = NULL
    ) {
        let owners = owners.map(|hook| e.owners_hook(&service, hook.0)).transpose()?;
        let hooks = CustodyHooks { owners, ..e.custody_hooks(&service, confiscated, key_name)? };
        e.app()?.custody_of(service.ty.code, hooks);
    }
    /// The same for slots that belong to a key's subscribers together. A game master must name such a place.
    fn shared_custody(
        e,
        service: MessageClass,
        confiscated: Option<OnConfiscated> = NULL,
        key_name: Option<NameKey> = NULL
    ) {
        let hooks = CustodyHooks { is_shared: true, ..e.custody_hooks(&service, confiscated, key_name)? };
        e.app()?.custody_of(service.ty.code, hooks);
    }
};
