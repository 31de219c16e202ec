//! Rolls are uniform and independent: across worlds, regions, instances, keys, refusals and restores.
//!
//! The secrets are real, so the test cannot repeat from a seed. A fair generator fails it once in about 10^7 runs.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use serde_json::Value;

use crate::desk::Desk;
use crate::scene::{Outcome, Scene};
use crate::stored::with_server_of;

/// Each sample is 64 rolls of a die with 16 sides, as hexadecimal digits.
const RULES: &str = r#"extends MarchlandRules

class Den extends Message:
	pass

class Cup extends Message:
	pass

class Shake extends Message:
	pass

class Rolled extends Message:
	var value: String

func plugin(app: App) -> void:
	app.open_ground(256.0).command("roll", roll).command("miss", miss).service_command("shake", shake)
	app.template("den", Den).on_opened(opened)

func sample(die: Callable) -> String:
	var digits := ""
	for i in 64:
		digits += "0123456789abcdef"[die.call(0, 15)]
	return digits

func roll(ctx: Ctx) -> String:
	return sample(func(low: int, high: int) -> int: return ctx.random_int(low, high))

func miss(ctx: Ctx) -> void:
	refuse("missed:" + roll(ctx))

func opened(ctx: Ctx, _den: Den) -> void:
	ctx.set_property("rolls", roll(ctx))

func shake(cx: ServiceCtx, _cup: Cup, _shake: Shake) -> Rolled:
	var rolled := Rolled.new()
	rolled.value = sample(func(low: int, high: int) -> int: return cx.random_int(low, high))
	return rolled
"#;
const ROLLS: usize = 64;
/// Two samples agree in 4 places on average, and in more than this with a chance of 2 in 10^11.
const EQUAL_MAX: usize = 21;
/// With 15 degrees of freedom, a chance of 1 in 10^8.
const CHI_SQUARED_MAX: f64 = 69.0;

/// Where it was rolled, and its digits.
type Sample = (String, String);

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let game = demo.folder.join("dice");
    std::fs::create_dir_all(game.join("rules"))?;
    std::fs::write(game.join("marchland.toml"), "name = \"dice\"\n")?;
    std::fs::write(game.join("rules/main.gd"), RULES)?;
    let scene = &with_server_of(demo, &game).await?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    let desk = Desk::of(scene, &cluster);
    let mut samples = Vec::new();
    for world in ["the first world", "the second world", "its restore"] {
        if world == "its restore" {
            desk.run("restore --from ~/backups --data ~/cluster").await?;
        }
        cluster.start().await?;
        desk.until_well(&cluster, 3).await?;
        if world == "the second world" {
            desk.admin("backup --out ~/backups").await?;
        }
        let rolled = roll_everywhere(&desk, &cluster).await?;
        samples.extend(rolled.into_iter().map(|(place, digits)| (format!("{place} in {world}"), digits)));
        cluster.stop().await?;
        std::fs::remove_dir_all(cluster.data())?;
    }
    judge(&samples)
}

async fn roll_everywhere(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<Vec<Sample>> {
    let text = |value: &Value| value.as_str().map(str::to_owned).with_context(|| format!("no rolls in {value}"));
    let mut samples = Vec::new();
    for region in 1..=2 {
        let rolled = desk.admin(&format!("call roll --region {region}")).await?;
        samples.push((format!("region {region}"), text(&rolled["results"][0]["result"]["value"])?));
        for attempt in 1..=2 {
            let refusal =
                desk.admin(&format!("call miss --region {region}")).await.err().context("it was not refused")?;
            let digits = refusal.to_string().split_once("missed:").map(|(_, rest)| rest[..ROLLS].to_owned());
            samples.push((format!("refusal {attempt} of region {region}"), digits.context(refusal)?));
        }
    }
    for (place, id) in [("an instance", "north"), ("another instance", "south"), ("a reopened instance", "north")] {
        desk.admin(&format!("instance spawn den --id {id}")).await?;
        let show = async || text(&desk.admin(&format!("instance show {id}")).await?["properties"]["rolls"]);
        cluster.until("the instance has rolled", async || show().await.map(|_| true)).await?;
        samples.push((place.into(), show().await?));
        desk.admin(&format!("instance despawn {id}")).await?;
    }
    for key in ["red", "blue"] {
        let rolled = desk.admin(&format!("service call shake {{}} --on {key}")).await?;
        samples.push((format!("key {key}"), text(&rolled["result"]["value"])?));
    }
    Ok(samples)
}

fn judge(samples: &[Sample]) -> anyhow::Result<Outcome> {
    let mut counts = [0.0_f64; 16];
    let mut related = Vec::new();
    let mut most_equal = 0;
    for (at, (place, digits)) in samples.iter().enumerate() {
        ensure!(digits.len() == ROLLS, "{place} has rolled {digits}");
        for digit in digits.chars() {
            counts[digit.to_digit(16).context("not a roll")? as usize] += 1.0;
        }
        for (earlier, theirs) in &samples[..at] {
            let equal = digits.bytes().zip(theirs.bytes()).filter(|(one, other)| one == other).count();
            most_equal = most_equal.max(equal);
            if equal > EQUAL_MAX {
                related.push(format!("{place} repeats {earlier}"));
            }
        }
    }
    ensure!(related.is_empty(), "{}", related.join("\n"));
    let expected = (samples.len() * ROLLS) as f64 / 16.0;
    let chi_squared: f64 = counts.iter().map(|count| (count - expected).powi(2) / expected).sum();
    ensure!(chi_squared <= CHI_SQUARED_MAX, "the die is loaded: {counts:?}");
    Ok(Outcome::Shown(format!(
        "{} samples of {ROLLS} rolls agree in at most {most_equal} places, and have a chi-squared of {chi_squared:.1}",
        samples.len()
    )))
}
