//! An operator publishes a table, and sometimes kills the command or goes back.

use std::time::Duration;

use marchland::Content;
use marchland::prelude::{App, Message, Resource};
use rand::RngExt;
use tokio::time::{Instant, sleep, timeout};

use super::Stage;

const TABLE: &str = "content/rent.csv";

#[derive(Message)]
struct Rate {
    price: u64,
}

/// It grows by the price in every tick, so a replica that switches at another entry diverges.
#[derive(Resource, Default)]
struct Rent {
    total: u64,
}

/// The part of the test game that reads the table.
pub fn plugin(app: &mut App) {
    app.table::<Rate>(Content { path: TABLE, bytes: b"price\n1\n" });
    app.on_merged(|ctx, other: Rent| ctx.resource_mut::<Rent>().map(|rent| rent.total += other.total));
    app.every(Duration::from_millis(1), |ctx| {
        let price = ctx.table::<Rate>()?[0].price;
        ctx.resource_mut::<Rent>().map(|rent| rent.total += price)
    });
}

/// Other faults may make a publish fail, so it is repeated for as long as the round lasts.
pub async fn publish(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let end = Instant::now() + stage.lasts;
    let mut published = 0;
    stage.fault.what = "publish".into();
    stage.fault.is_tolerated = true;
    while Instant::now() < end {
        let table = format!("price\n{}\n", stage.recorder.now_ns() / 1_000_000);
        let goes_back = published > 0 && stage.random.random_ratio(1, 4);
        let files = (!goes_back).then(|| [(TABLE.to_owned(), table.into())].into());
        let is_killed = published > 0 && stage.random.random_ratio(1, 3);
        let patience =
            if is_killed { Duration::from_millis(stage.random.random_range(0..1_000)) } else { Duration::MAX };
        match timeout(patience, stage.bed.publish(files)).await {
            Ok(Ok(result)) => published += u32::from(result["regions"] != 0),
            Ok(Err(error)) => stage.fault.what = format!("publish ({error})"),
            Err(_) => {}
        }
        sleep(Duration::from_millis(500)).await;
    }
    stage.fault.effect = (published > 0).then(|| format!("the regions switched their rules {published} times"));
    Ok(())
}
