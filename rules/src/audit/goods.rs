//! Counts goods where they are, and mints and burns where their lines are, for `verify` and for tests.

use std::collections::BTreeMap;

use marchland_proto::cluster::{AssetName, GoodsColumn as Column, GoodsCount, GoodsEntry, GoodsLetter};
use marchland_proto::storage::GameMessage;
use marchland_region_core::service::Space;
use marchland_region_core::{GoodsCounter, GroupId, Record, World};

use super::queues::{Found, Visitor};
use crate::goods::ledger::Ledger;
use crate::goods::line::Append;
use crate::goods::supply::{Supply, Total, Totals};
use crate::goods::{Asset, Goods};
use crate::mail::{Address, Mail, Parcel};
use crate::shipment::Slot;
use crate::{CharacterId, Message, Rules};

/// The fields of a [`GoodsEntry`] by which counts are added up.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Cell {
    account: String,
    column: Column,
    cause: String,
    item: u64,
    outbox: Option<(GroupId, u64)>,
    letter: Option<(CharacterId, u64)>,
}

pub(crate) struct Counter<'a> {
    rules: &'a Rules,
    outbox: Option<(GroupId, u64)>,
    sums: BTreeMap<Cell, u128>,
    count: GoodsCount,
}

impl<'a> Counter<'a> {
    pub(crate) fn new(rules: &'a Rules) -> Self {
        Self { rules, outbox: None, sums: BTreeMap::new(), count: GoodsCount::default() }
    }

    fn add(&mut self, cell: Cell, count: u128) {
        if count > 0 {
            *self.sums.entry(Cell { outbox: self.outbox, ..cell }).or_default() += count;
        }
    }

    fn add_flow(&mut self, account: &str, column: Column, cause: &str, count: impl Into<u128>) {
        self.add(Cell { account: account.into(), column, cause: cause.into(), ..Cell::default() }, count.into());
    }

    fn add_goods(&mut self, goods: &Goods, column: Column, letter: Option<(CharacterId, u64)>) {
        for lot in &goods.lots {
            let item = lot.item.map_or(0, |item| item.0);
            self.add(Cell { account: lot.account(), column, item, letter, ..Cell::default() }, lot.count.into());
        }
    }
}

impl Visitor for Counter<'_> {
    fn parked(&mut self, instance: marchland_region_core::Packed) {
        let column = if self.outbox.is_some() { Column::InFlight } else { Column::Held };
        instance
            .entities
            .iter()
            .for_each(|it| self.add_goods(&self.rules.app.goods.assets.in_record(it), column, None));
    }

    fn found(&mut self, parcel: Parcel, place: Found) {
        let letter = if let Found::Home(character, number) = place { Some((character, number)) } else { None };
        parcel.shipments(self.rules).iter().for_each(|it| self.add_goods(&it.goods, Column::InFlight, letter));
        let totals = match parcel {
            Parcel::Mail(Mail { code: Append::CODE, body, .. }) => {
                Append::decode(&body).map(|it| Totals::of(&it.lines))
            }
            Parcel::Mail(Mail { code: Totals::CODE, body, .. }) => Totals::decode(&body),
            Parcel::Mail(_) | Parcel::Envelope(_) => return,
        };
        for Total { account, cause, flow, burned_outside } in totals.into_iter().flat_map(|it| it.totals) {
            self.add_flow(&account, Column::Minted, &cause, flow.minted.get());
            self.add_flow(&account, Column::Burned, &cause, flow.burned.get());
            self.add_flow("", Column::BurnedOutside, "", burned_outside);
        }
    }

    fn applied(&mut self, CharacterId(character): CharacterId, number: u64) {
        self.count.applied.extend((number > 0).then_some(GoodsLetter { character, number }));
    }
}

impl GoodsCounter for Counter<'_> {
    fn in_outbox(&mut self, place: Option<(GroupId, u64)>) {
        self.outbox = place;
    }

    fn region(&mut self, world: &World) {
        let assets = &self.rules.app.goods.assets;
        if !world.is_pooled() {
            for Asset { id, .. } in assets.iter() {
                self.count
                    .names
                    .extend(assets.accounts(id).into_iter().map(|asset| AssetName { asset, id: id.clone() }));
            }
        }
        self.visit_region(world);
    }

    fn entity(&mut self, record: &Record) {
        let column = if self.outbox.is_some() { Column::InFlight } else { Column::Held };
        for lot in self.rules.app.goods.assets.in_record(record).lots {
            self.add_flow(&lot.account(), column, "", lot.count);
        }
        self.visit_entity(record);
    }

    fn message(&mut self, to: GroupId, message: &GameMessage) {
        self.visit_message(to, message);
    }

    fn record(&mut self, key: &[u8], value: &[u8]) {
        self.visit_record(key, value);
        match Address::split_row(key) {
            Some((_, Slot::CODE, _)) => {
                self.add_goods(&Slot::decode(value).unwrap_or_default().goods, Column::Held, None)
            }
            Some((_, Supply::CODE, _)) => {
                let Supply { account, causes, .. } = Supply::decode(value).unwrap_or_default();
                for (cause, flow) in causes {
                    self.add_flow(&account, Column::Minted, &cause, flow.minted.get());
                    self.add_flow(&account, Column::Burned, &cause, flow.burned.get());
                }
            }
            None if key.first() == Some(&(Space::State as u8)) && *key == Address::of::<Ledger>("").state_key() => {
                self.add_flow("", Column::BurnedOutside, "", Ledger::decode(value).unwrap_or_default().burned_outside);
            }
            Some(_) | None => {}
        }
    }

    fn finish(&mut self) -> GoodsCount {
        let entry = |(cell, sum): (Cell, u128)| GoodsEntry {
            asset: cell.account,
            column: cell.column.into(),
            cause: cell.cause,
            count: sum as u64,
            count_high: (sum >> 64) as u64,
            item: cell.item,
            to_group: cell.outbox.map_or(0, |(to, _)| to.0),
            seq: cell.outbox.map_or(0, |(_, seq)| seq),
            letter: cell.letter.map(|(CharacterId(character), number)| GoodsLetter { character, number }),
        };
        GoodsCount {
            entries: std::mem::take(&mut self.sums).into_iter().map(entry).collect(),
            ..std::mem::take(&mut self.count)
        }
    }
}
