//! The ledger's totals of each asset by cause, and their recent history for charts.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::ledger::{Desk, Ledger, pass_on};
use super::line::LINES_PER_MESSAGE;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::Mail;
use crate::shipment::Line;
use crate::{App, Message, Result, ServiceCtx, Staff, Time};

/// Further causes of an asset are added up under one name, so that its totals fit a reply.
const CAUSES_MAX: usize = 48;
const OTHER: &str = "other";
const CHART_POINTS: u64 = 90;
const CHART_CAUSES: usize = 7;
const PAGE_MAX: usize = 64;

#[derive(Message, Clone, Copy, Default)]
pub(crate) struct Sum {
    low: u64,
    high: u64,
}

impl Sum {
    pub(crate) fn get(self) -> u128 {
        u128::from(self.high) << 64 | u128::from(self.low)
    }

    fn add(&mut self, count: impl Into<u128>) {
        let sum = self.get() + count.into();
        *self = Self { low: sum as u64, high: (sum >> 64) as u64 };
    }
}

#[derive(Message, Clone, Copy, Default)]
pub(crate) struct Flow {
    pub(crate) minted: Sum,
    pub(crate) burned: Sum,
}

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandSupply")]
pub(crate) struct Supply {
    pub(crate) account: String,
    pub(crate) causes: BTreeMap<String, Flow>,
    changed: Time,
    /// For each [`Period`], the number of samples so far.
    samples: BTreeMap<u32, u64>,
}

impl Supply {
    fn flow_mut(&mut self, cause: &str) -> &mut Flow {
        let has_room = self.causes.len() < CAUSES_MAX || self.causes.contains_key(cause);
        self.causes.entry(if has_room { cause } else { OTHER }.into()).or_default()
    }

    /// The totals of an asset that was renamed or merged.
    fn causes_of(accounts: &[Self]) -> BTreeMap<String, Flow> {
        let mut sum = Self::default();
        for (cause, flow) in accounts.iter().flat_map(|account| &account.causes) {
            sum.flow_mut(cause).minted.add(flow.minted.get());
            sum.flow_mut(cause).burned.add(flow.burned.get());
        }
        sum.causes
    }
}

/// The accounts of an asset that have any lines, in the order of their rows.
fn accounts(cx: &ServiceCtx<'_>, id: &str) -> Result<Vec<Supply>> {
    let rows = Vec::from_iter(cx.assets()?.accounts(id).iter().map(|account| cx.row(account)));
    rows.into_iter().filter_map(Result::transpose).collect()
}

/// The totals at the end of a period in which they changed. The last ones of each kind of period form a ring.
#[derive(Message)]
#[message(name = "MarchlandSupplySample")]
struct Sample {
    supply: Supply,
}

#[derive(Message, Clone, Copy)]
#[message(name = "LedgerPeriod")]
enum Period {
    Minute,
    Hour,
    Day,
}

impl Period {
    fn ms(self) -> u64 {
        match self {
            Self::Minute => 60_000,
            Self::Hour => 3_600_000,
            Self::Day => 86_400_000,
        }
    }
}

#[derive(Message)]
struct LedgerSupply {
    /// `next` of the previous page.
    from: Option<String>,
}

#[derive(Message, Default)]
struct SupplyPage {
    assets: Vec<AssetSupply>,
    next: Option<String>,
}

#[derive(Message)]
struct AssetSupply {
    asset: String,
    causes: Vec<CauseSupply>,
}

/// The numbers stop at the largest `u64`.
#[derive(Message)]
struct CauseSupply {
    cause: String,
    minted: u64,
    burned: u64,
}

#[derive(Message)]
struct LedgerChart {
    asset: String,
    /// The time between two points. By default an hour.
    period: Option<Period>,
}

#[derive(Message)]
struct Chart {
    times: Vec<Time>,
    series: Vec<Series>,
}

#[derive(Message)]
struct Series {
    cause: String,
    /// Minted minus burned, up to each time.
    values: Vec<f64>,
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(add).built_in(list).built_in(chart).row::<Supply>().row::<Sample>();
    app.built_in_command("ledger.supply", true, |_: &mut ServiceCtx<'_>, _: &mut Desk, it: LedgerSupply| {
        pass_on::<SupplyPage>(&it)
    });
    app.built_in_command("ledger.chart", true, |_: &mut ServiceCtx<'_>, _: &mut Desk, it: LedgerChart| {
        pass_on::<Chart>(&it)
    });
    app.open_to(Staff::Viewer, "ledger.supply").open_to(Staff::Viewer, "ledger.chart");
}

/// The mints and burns of some lines.
#[derive(Message)]
#[message(name = "MarchlandLedgerTotals")]
pub(crate) struct Totals {
    pub(crate) totals: Vec<Total>,
}

#[derive(Message, Clone, Default)]
pub(crate) struct Total {
    pub(crate) account: String,
    pub(crate) cause: String,
    pub(crate) flow: Flow,
    /// See [`Line::is_burn_outside`].
    pub(crate) burned_outside: u64,
}

impl Totals {
    pub(crate) fn of(lines: &[Line]) -> Self {
        let mut sums = BTreeMap::<_, Total>::new();
        for line in lines.iter().filter(|line| line.is_mint() || line.is_burn()) {
            let total = sums.entry((line.lot.account(), &line.cause)).or_default();
            if line.is_mint() { &mut total.flow.minted } else { &mut total.flow.burned }.add(line.lot.count);
            total.burned_outside += u64::from(line.is_burn_outside());
        }
        Self {
            totals: sums
                .into_iter()
                .map(|((account, cause), it)| Total { account, cause: cause.clone(), ..it })
                .collect(),
        }
    }

    pub(super) fn mails(&self) -> impl Iterator<Item = Mail> {
        self.totals
            .chunks(LINES_PER_MESSAGE)
            .map(|totals| Mail::new::<Ledger, _>("", &Self { totals: totals.to_vec() }))
    }
}

pub(super) fn add(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, Totals { totals }: Totals) -> Result {
    let now = cx.now();
    let mut by_account = BTreeMap::<_, Vec<_>>::new();
    totals.iter().for_each(|total| by_account.entry(total.account.clone()).or_default().push(total));
    let stored = Vec::from_iter(by_account.keys().map(|account| cx.row::<Supply>(account)));
    for ((account, totals), stored) in by_account.into_iter().zip(stored) {
        let mut supply = stored?.unwrap_or(Supply { account, changed: now, ..Supply::default() });
        for period in [Period::Minute, Period::Hour, Period::Day] {
            if supply.changed.unix_ms() / period.ms() < now.unix_ms() / period.ms() {
                let count = *supply.samples.entry(period as u32).and_modify(|count| *count += 1).or_insert(1);
                let at = (&supply.account, period as u32, (count - 1) % CHART_POINTS);
                cx.put_row(at, &Sample { supply: supply.clone() })?;
            }
        }
        for total in totals {
            let flow = supply.flow_mut(&total.cause);
            flow.minted.add(total.flow.minted.get());
            flow.burned.add(total.flow.burned.get());
            ledger.burned_outside += total.burned_outside;
        }
        supply.changed = now;
        cx.put_row(&supply.account, &supply)?;
    }
    Ok(())
}

fn list(cx: &mut ServiceCtx<'_>, _: &mut Ledger, LedgerSupply { from }: LedgerSupply) -> Result<SupplyPage> {
    let (mut page, capped) = (SupplyPage::default(), |sum: Sum| sum.get().try_into().unwrap_or(u64::MAX));
    let mut reads = 0;
    for Supply { account, mut causes, .. } in cx.rows(from.unwrap_or_default(), PAGE_MAX + 1)? {
        if reads >= PAGE_MAX {
            return Ok(SupplyPage { next: Some(account), ..page });
        }
        let asset = cx.assets()?.id_of(&account);
        let count = cx.assets()?.accounts(&asset).len();
        reads += count;
        if count > 1 {
            let all = accounts(cx, &asset)?;
            if all.first().is_some_and(|first| first.account != account) {
                continue;
            }
            causes = Supply::causes_of(&all);
        }
        let causes = causes.into_iter().map(|(cause, it)| CauseSupply {
            cause,
            minted: capped(it.minted),
            burned: capped(it.burned),
        });
        page.assets.push(AssetSupply { asset, causes: causes.collect() });
        if page.encode().len() > MESSAGE_MAX_BYTES - 64 {
            page.assets.pop();
            return Ok(SupplyPage { next: Some(account), ..page });
        }
    }
    Ok(page)
}

fn chart(cx: &mut ServiceCtx<'_>, _: &mut Ledger, LedgerChart { asset, period }: LedgerChart) -> Result<Chart> {
    let period = period.unwrap_or(Period::Hour);
    let accounts = accounts(cx, &asset)?;
    if accounts.is_empty() {
        cx.assets()?.get(&asset)?;
    }
    let causes = Supply::causes_of(&accounts);
    let mut largest = Vec::from_iter(&causes);
    largest.sort_by_key(|(_, flow)| Reverse(flow.minted.get() + flow.burned.get()));
    largest.truncate(CHART_CAUSES);
    let (mut series, now_ms) = (BTreeMap::new(), cx.now().unix_ms());
    let end_of = |ago: u64| (((now_ms / period.ms()).saturating_sub(ago) + 1) * period.ms() - 1).min(now_ms);
    let times = Vec::from_iter((0..CHART_POINTS).rev().map(end_of).map(Time::from_unix_ms));
    for latest in &accounts {
        let count = latest.samples.get(&(period as u32)).map_or(0, |count| CHART_POINTS.min(*count));
        let samples: Vec<Sample> =
            if count == 0 { Vec::new() } else { cx.rows((&latest.account, period as u32), count as usize)? };
        for (at, time) in times.iter().enumerate() {
            let earlier = samples.iter().map(|sample| &sample.supply).chain([latest]).filter(|it| it.changed <= *time);
            for (cause, flow) in earlier.max_by_key(|it| it.changed).iter().flat_map(|it| &it.causes) {
                let name = if largest.iter().any(|(large, _)| *large == cause) { cause } else { OTHER };
                let values = series.entry(name.to_owned()).or_insert_with(|| vec![0.0; times.len()]);
                values[at] += flow.minted.get() as f64 - flow.burned.get() as f64;
            }
        }
    }
    Ok(Chart { times, series: series.into_iter().map(|(cause, values)| Series { cause, values }).collect() })
}
