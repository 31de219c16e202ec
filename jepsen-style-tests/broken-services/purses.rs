//! A game whose second version migrates a component and a service's state, and panics on an empty purse.

use marchland::prelude::*;

#[derive(Component, Default)]
#[component(name = "Purse")]
struct Coins {
    coins: u32,
}

#[derive(Message, Default)]
#[message(name = "Till")]
struct TillOfCoins {
    coins: u32,
}

#[derive(Message)]
struct Old {
    coins: u32,
}

#[derive(Component, Default)]
#[component(from = Old)]
struct Purse {
    share: u32,
}

#[derive(Message, Default)]
#[message(from = Old)]
struct Till {
    share: u32,
}

#[derive(Message)]
struct Pay {
    coins: u32,
}

impl From<Old> for Purse {
    fn from(old: Old) -> Self {
        Self { share: 10 / old.coins }
    }
}

impl From<Old> for Till {
    fn from(old: Old) -> Self {
        Self { share: 10 / (old.coins - 1) }
    }
}

fn pay_coins(_: &mut ServiceCtx<'_>, till: &mut TillOfCoins, pay: Pay) -> Result {
    till.coins += pay.coins;
    Ok(())
}

fn pay_share(_: &mut ServiceCtx<'_>, till: &mut Till, pay: Pay) -> Result {
    till.share += pay.coins;
    Ok(())
}

pub fn first(app: &mut App) {
    app.open_ground(64.0).service_groups(1).every_character::<Coins>().service_command("pay", pay_coins);
}

pub fn second(app: &mut App) {
    app.open_ground(64.0).service_groups(1).every_character::<Purse>().service_command("pay", pay_share);
}
