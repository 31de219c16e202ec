//! The game that `bench transfers` measures. It stores the same accounts in three ways, each with the routes `open`,
//! `transfer` and `read`:
//!
//! - `route`: an entity for each account. A transfer is one transaction of the region.
//! - `rows`: a row for each account, in one key of a service. A transfer is one transaction of that key.
//! - `keys`: a key for each account. The payer's key forwards the call to the payee's, with a refund.

use marchland_rules::prelude::*;

pub(super) const ACCOUNTS: u32 = 10_000;
/// No run can spend it.
pub(super) const OPENING: Account = Account { balance: 1_000_000_000, debits: 0 };
/// Players stand in a square of this many columns, and the accounts' entities in another.
const COLUMNS: u32 = 100;
/// No player sees another, or an account.
const APART_M: f32 = 120.0;

#[derive(Message, Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Account {
    pub(super) balance: u64,
    /// The transfers that it has paid.
    pub(super) debits: u64,
}

impl Account {
    pub(super) fn debit(&mut self, amount: u64) -> Result {
        self.balance = self.balance.checked_sub(amount).or_refuse("the balance is too low")?;
        self.debits += 1;
        Ok(())
    }
}

#[derive(Message, Clone, Copy)]
pub(super) struct Transfer {
    pub(super) payer: u32,
    pub(super) payee: u32,
    pub(super) amount: u64,
}

/// The request of `open` and of `read`. Both reply with the account.
#[derive(Message, Clone, Copy)]
pub(super) struct Lookup {
    pub(super) number: u32,
}

#[derive(Message)]
struct Open {
    number: u32,
}

/// Accounts and transfers, in a region and in services.
pub fn plugin(app: &mut App) {
    app.open_ground((COLUMNS + 2) as f32 * APART_M);
    app.on_character_created(|ctx, who| {
        let place = ctx.character(who)?.id.0 % u64::from(COLUMNS * COLUMNS);
        ctx.teleport(who, (square(place as u32) + 2.0) * APART_M)
    });
    in_a_region(app);
    in_rows(app);
    in_keys(app);
}

fn square(place: u32) -> Vec2 {
    Vec2::new((place % COLUMNS) as f32, (place / COLUMNS) as f32)
}

#[derive(Component, Default)]
struct Chest {
    account: Account,
}

#[derive(Resource, Default)]
struct Chests {
    by_number: Vec<Entity>,
}

fn in_a_region(app: &mut App) {
    fn account<'a>(ctx: &'a mut Ctx<'_>, number: u32) -> Result<&'a mut Account> {
        let chest = ctx.resource::<Chests>()?.by_number.get(number as usize).copied().or_refuse("no such account")?;
        Ok(&mut ctx.get_mut::<Chest>(chest)?.account)
    }

    app.component::<Chest>().resource::<Chests>().on_world_created(|ctx| {
        let chests = (0..ACCOUNTS).map(|number| ctx.spawn(square(number) + 1.0, Chest::default()));
        let by_number = chests.collect::<Result<Vec<_>>>()?;
        ctx.resource_mut::<Chests>()?.by_number = by_number;
        Ok(())
    });
    app.route("route.open", |ctx, _, Lookup { number }: Lookup| {
        *account(ctx, number)? = OPENING;
        Ok(OPENING)
    });
    app.route("route.transfer", |ctx, _, Transfer { payer, payee, amount }: Transfer| {
        account(ctx, payer)?.debit(amount)?;
        account(ctx, payee)?.balance += amount;
        Ok(())
    });
    app.route("route.read", |ctx, _, Lookup { number }: Lookup| Ok(*account(ctx, number)?));
}

#[derive(Message, Default)]
struct Bank;

fn in_rows(app: &mut App) {
    fn open(cx: &mut ServiceCtx, _: &mut Bank, Open { number }: Open) -> Result<Account> {
        cx.put_row(number, &OPENING)?;
        Ok(OPENING)
    }

    fn transfer(cx: &mut ServiceCtx, _: &mut Bank, Transfer { payer, payee, amount }: Transfer) -> Result {
        (payer != payee).or_refuse("an account cannot pay itself")?;
        let (from, to) = (cx.row::<Account>(payer)?, cx.row::<Account>(payee)?);
        let (mut from, mut to) = from.zip(to).or_refuse("no such account")?;
        from.debit(amount)?;
        to.balance += amount;
        cx.put_row(payer, &from)?;
        cx.put_row(payee, &to)
    }

    fn read(cx: &mut ServiceCtx, _: &mut Bank, Lookup { number }: Lookup) -> Result<Account> {
        cx.row::<Account>(number)?.or_refuse("no such account")
    }

    app.serve(open).serve(transfer).serve(read).rows::<Account>();
    app.route("rows.open", |_, _, Lookup { number }: Lookup| Ok(forward(open, "bank", Open { number })));
    app.route("rows.transfer", |_, _, request: Transfer| Ok(forward(transfer, "bank", request)));
    app.route("rows.read", |_, _, request: Lookup| Ok(forward(read, "bank", request)));
}

#[derive(Message, Default)]
struct Holding {
    account: Account,
}

#[derive(Message)]
struct Credit {
    amount: u64,
}

#[derive(Message)]
struct Refund {
    amount: u64,
}

fn in_keys(app: &mut App) {
    fn open(_: &mut ServiceCtx, holding: &mut Holding, _: Open) -> Result<Account> {
        holding.account = OPENING;
        Ok(OPENING)
    }

    fn debit(_: &mut ServiceCtx, holding: &mut Holding, transfer: Transfer) -> Result<Forward<()>> {
        let Transfer { payee, amount, .. } = transfer;
        holding.account.debit(amount)?;
        Ok(forward(credit, payee, Credit { amount }).or_undo(Refund { amount }))
    }

    fn credit(_: &mut ServiceCtx, holding: &mut Holding, Credit { amount }: Credit) -> Result {
        holding.account.balance += amount;
        Ok(())
    }

    fn refund(_: &mut ServiceCtx, holding: &mut Holding, Refund { amount }: Refund) -> Result {
        holding.account.balance += amount;
        holding.account.debits -= 1;
        Ok(())
    }

    fn read(_: &mut ServiceCtx, holding: &mut Holding, _: Lookup) -> Result<Account> {
        Ok(holding.account)
    }

    app.serve(open).serve(debit).serve(credit).serve(refund).serve(read);
    app.route("keys.open", |_, _, Lookup { number }: Lookup| Ok(forward(open, number, Open { number })));
    app.route("keys.transfer", |_, _, request: Transfer| Ok(forward(debit, request.payer, request)));
    app.route("keys.read", |_, _, request: Lookup| Ok(forward(read, request.number, request)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_way_moves_the_amount_and_refuses_an_overdraft() {
        let mut world = TestWorld::new(plugin);
        let ada = world.join("Ada");
        let paid = Account { balance: OPENING.balance - 5, debits: 1 };
        let received = Account { balance: OPENING.balance + 5, debits: 0 };
        for way in ["route", "rows", "keys"] {
            let [open, transfer, read] = ["open", "transfer", "read"].map(|route| format!("{way}.{route}"));
            for number in [3, 9_999] {
                world.call::<Account>(ada, &open, Lookup { number }).unwrap();
            }
            world.act(ada, &transfer, Transfer { payer: 3, payee: 9_999, amount: 5 }).unwrap();
            world.act(ada, &transfer, Transfer { payer: 3, payee: 9_999, amount: OPENING.balance }).unwrap_err();
            let found = [3, 9_999].map(|number| world.call::<Account>(ada, &read, Lookup { number }).unwrap());
            assert_eq!(found, [paid, received], "{way}");
        }
    }
}
