//! Lets game masters find and confiscate a character's goods, wherever they are.
//!
//! | File | Job |
//! |---|---|
//! | `search.rs` | the commands, and the message that visits each kind of place |
//! | `index.rs` | finds the slots that concern a character |
//! | `in_slots.rs`, `in_letters.rs`, `carried.rs` | the three kinds of place |

mod carried;
mod in_letters;
mod in_slots;
mod index;
mod search;

use std::collections::BTreeMap;

pub(crate) use self::in_slots::Take;
pub(crate) use self::search::{Seized, confiscation, register};
use super::Goods;
use crate::mail::Address;
use crate::shipment::Party;
use crate::{App, CharacterId, Message, OrRefuse, Result, Rules, ServiceCtx, code_of};

/// Explains a service's slots to game masters. Implement it for the service's state, and call [`App::custody`].
///
/// Without it, a slot is listed for the characters that filled it. A confiscation takes it only if one of them filled
/// it alone and the key is that one's id. It names the other slots and leaves them, because the state may need them.
pub trait Custody: Message + Default {
    /// Whether the slots belong to a group. They are then listed for the key's subscribers, and are confiscated only by
    /// their place.
    const IS_SHARED: bool = false;

    /// A key as people call it, such as `mailbox of Ada`. It may run in another key, so it must not read rows.
    fn key_name(cx: &ServiceCtx<'_>, key: &str) -> Result<String>;

    /// The characters from whom a slot can be confiscated: the `source` of all its goods, the key's, or both.
    fn owners(_cx: &ServiceCtx<'_>, _slot: &str, source: Option<CharacterId>) -> Result<Vec<CharacterId>> {
        Ok(Vec::from_iter(source))
    }

    /// Updates the key after some or all goods of a slot were burned. An error undoes the confiscation.
    fn confiscated(&mut self, _cx: &mut ServiceCtx<'_>, _slot: &str) -> Result {
        Ok(())
    }

    /// Goods that a character can claim from the key that is its id, but that are not minted yet.
    fn promised(_cx: &ServiceCtx<'_>) -> Result<Goods> {
        Ok(Goods::default())
    }

    /// Withdraws some of the [promised](Self::promised) goods, which a game master has confiscated.
    fn revoke(_cx: &mut ServiceCtx<'_>, _goods: Goods) -> Result {
        crate::refuse("its promises cannot be revoked")
    }
}

/// By service.
pub(super) type Custodians = BTreeMap<u32, Custodian>;

/// See [`Custody::key_name`].
pub type KeyName = Box<dyn Fn(&mut ServiceCtx<'_>, &str) -> Result<String> + Send + Sync>;
/// See [`Custody::owners`].
pub type Owners = Box<dyn Fn(&mut ServiceCtx<'_>, &str, Option<CharacterId>) -> Result<Vec<CharacterId>> + Send + Sync>;
/// See [`Custody::confiscated`].
pub type Confiscated = Box<dyn Fn(&mut ServiceCtx<'_>, &str) -> Result + Send + Sync>;

/// The methods of [`Custody`] that a script can have. Only `confiscated` can change anything.
#[derive(Default)]
#[expect(missing_docs, reason = "see `Custody`")]
pub struct CustodyHooks {
    pub is_shared: bool,
    pub key_name: Option<KeyName>,
    pub owners: Option<Owners>,
    pub confiscated: Option<Confiscated>,
}

/// A [`Custody`] without its type.
pub(super) struct Custodian {
    pub(super) hooks: CustodyHooks,
    promised: fn(&ServiceCtx<'_>) -> Result<Goods>,
    revoke: fn(&mut ServiceCtx<'_>, Goods) -> Result,
}

impl App {
    /// Registers the [`Custody`] of a service. Adding it needs no upgrade.
    pub fn custody<S: Custody>(&mut self) -> &mut Self {
        let hooks = CustodyHooks {
            is_shared: S::IS_SHARED,
            key_name: Some(Box::new(|cx, key| S::key_name(cx, key))),
            owners: Some(Box::new(|cx, slot, source| S::owners(cx, slot, source))),
            confiscated: Some(Box::new(|cx, slot| cx.with_state(|cx, state: &mut S| state.confiscated(cx, slot)))),
        };
        self.goods.custodians.insert(S::CODE, Custodian { hooks, promised: S::promised, revoke: S::revoke });
        self
    }

    /// For scripts: like [`App::custody`], for a service that promises no goods.
    #[doc(hidden)]
    pub fn custody_of(&mut self, service: u32, hooks: CustodyHooks) -> &mut Self {
        let custodian = Custodian { hooks, promised: |_| Ok(Goods::default()), revoke: |_, _| Ok(()) };
        self.goods.custodians.insert(service, custodian);
        self
    }
}

impl Party {
    /// Like [`Party::holder`], as people call it.
    pub(super) fn name(&self, cx: &ServiceCtx<'_>) -> Result<String> {
        match self {
            Self::Character { id } => cx.display_name(*id),
            Self::Key { service, key, .. }
                if let Some(custodian) = cx.rules.app.goods.custodians.get(service)
                    && let Some(key_name) = &custodian.hooks.key_name =>
            {
                let name = cx.read_as(cx.mail, |cx| key_name(cx, key))?;
                Ok(name[..name.floor_char_boundary(160)].to_owned())
            }
            Self::Key { .. } | Self::Nowhere | Self::Entity { .. } | Self::Named => Ok(self.holder(cx.rules)),
        }
    }
}

/// Names a slot for commands, as `Service/key/slot`.
pub(super) fn place_of(rules: &Rules, party: &Party) -> Option<String> {
    let Party::Key { service, key, slot } = party else { return None };
    let service = rules.app.codes.get(service).map_or_else(|| service.to_string(), |ty| ty.name.to_owned());
    Some(format!("{service}/{}/{slot}", key.replace('%', "%25").replace('/', "%2F")))
}

fn parse_place(text: &str) -> Result<(Address, String)> {
    let parts = <[_; 3]>::try_from(Vec::from_iter(text.splitn(3, '/')));
    let [service, key, slot] = parts.or_refuse(format!("{text:.80} is not a place; `ledger owned` lists them"))?;
    let key = key.replace("%2F", "/").replace("%25", "%");
    [&key, slot].into_iter().try_for_each(crate::mail::check_key)?;
    Ok((Address { service: service.parse().unwrap_or(code_of(service)), key }, slot.to_owned()))
}
