//! Stores built-in accounts by compare-and-set, and keeps their handles unique.
//!
//! The rules for passwords and logins run on the node that serves a request, so they can change without a change in how
//! the realm's log applies.

use marchland_proto::codes::Code;
use marchland_proto::storage::{AccountCounters, RealmAnswer, StoredAccount};
use marchland_types::{Era, planted};

use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::txn::Txn;

/// Lets the realm store accounts, with numbers above the era's floor.
pub(super) fn enable(txn: &mut Txn<'_>, era: Era) -> Result<RealmAnswer, Abort> {
    let AccountCounters { last_number, skipped } = txn.message(&Key::Users)?.unwrap_or_default();
    let jump = era.serial_floor().saturating_sub(last_number);
    txn.put(&Key::Users, &AccountCounters { last_number: last_number + jump, skipped: skipped + jump });
    Ok(RealmAnswer::default())
}

pub(super) fn put(txn: &mut Txn<'_>, mut new: StoredAccount) -> Result<RealmAnswer, Abort> {
    let handle = |handle: &String| Key::Handle(handle.clone());
    txn.want(new.handles.iter().map(handle).chain([Key::Users, Key::User(new.number)]))?;
    let Some(AccountCounters { last_number, skipped }) = txn.message(&Key::Users)? else {
        return refuse(Code::Unborn, "accounts are not enabled");
    };
    let old: StoredAccount = txn.message(&Key::User(new.number))?.unwrap_or_default();
    // Planted: the last of two concurrent changes wins.
    if old.number != new.number || new.revision != old.revision + 1 && !planted!("account-overwritten") {
        return refuse(Code::Gap, format!("account {} is at revision {}", new.number, old.revision));
    }
    if new.number == 0 {
        new.number = last_number + 1;
        txn.put(&Key::Users, &AccountCounters { last_number: new.number, skipped });
    }
    for old in &old.handles {
        txn.remove(&handle(old));
    }
    for key in new.handles.iter().map(handle) {
        if txn.get(&key)?.is_some() {
            return refuse(Code::NameTaken, "another account has this handle");
        }
        txn.put(&key, &new.number);
    }
    txn.put(&Key::User(new.number), &new);
    Ok(RealmAnswer { account: new.number, ..RealmAnswer::default() })
}
