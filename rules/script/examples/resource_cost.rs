//! Measures how long a game with many `.tres` files takes from their bytes to its rules.
//!
//! ```sh
//! cargo run --release -p marchland-script --example resource_cost
//! ```

#![allow(clippy::disallowed_methods, reason = "a benchmark")]

use std::time::Instant;

use marchland_script::Pack;

const COUNTS: [usize; 3] = [500, 5_000, 50_000];

const ITEM: &str = "class_name Item
extends Resource
@export var title: String
@export_multiline var story: String
@export var icon: Texture2D
@export var tint := Color.WHITE
@export var tags: Array[StringName]
@export var effects: Array[Effect]
@export var made_from: Item
@export var price := 1:
\tset(value): price = maxi(value, 0)
";
const EFFECT: &str = "class_name Effect\nextends Resource\n@export var stat: StringName\n@export var amount := 0.0\n";
const MAIN: &str = "extends MarchlandRules\nfunc plugin(app: App) -> void:\n\tapp.table(Item, 'res://items')\n";

/// An item with a texture, an embedded resource, and a reference to an earlier item.
fn item(number: usize) -> String {
    let part = number / 2;
    let [reference, made_from] = if number == 0 {
        [String::new(), String::new()]
    } else {
        [
            format!("[ext_resource type=\"Resource\" uid=\"uid://i{part}\" path=\"res://items/{part}.tres\" id=\"4\"]"),
            "made_from = ExtResource(\"4\")".to_owned(),
        ]
    };
    format!(
        r#"[gd_resource type="Resource" script_class="Item" format=3 uid="uid://i{number}"]

[ext_resource type="Script" path="res://item.gd" id="1"]
[ext_resource type="Script" path="res://effect.gd" id="2"]
[ext_resource type="Texture2D" path="res://icons/{number}.png" id="3"]
{reference}

[sub_resource type="Resource" id="Resource_yotpb"]
script = ExtResource("2")
stat = &"strength"
amount = {number}.5

[resource]
script = ExtResource("1")
title = "Item {number}"
story = "The smiths of the northern march made it, and it has changed hands many times since."
icon = ExtResource("3")
tint = Color(0.2, 0.4, 0.6, 1)
tags = Array[StringName]([&"sharp", &"rare"])
effects = Array[ExtResource("2")]([SubResource("Resource_yotpb")])
price = {number}
{made_from}
"#
    )
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("{:>8} {:>8} {:>12} {:>10} {:>12}", "files", "MB", "compile, ms", "load, ms", "µs per file");
    for count in COUNTS {
        let items = Vec::from_iter((0..count).map(|number| (format!("rules/items/{number}.tres"), item(number))));
        let scripts = [("rules/item.gd", ITEM), ("rules/effect.gd", EFFECT), ("rules/main.gd", MAIN)];
        let files = items.iter().map(|(path, text)| (path.as_str(), text.as_str())).chain(scripts);
        let start = Instant::now();
        let pack = Pack::compile("game", files.map(|(path, text)| (path, text.as_bytes())))?;
        let compiled = start.elapsed();
        pack.rules()?;
        let total = start.elapsed();
        println!(
            "{count:>8} {:>8.1} {:>12} {:>10} {:>12}",
            items.iter().map(|(_, text)| text.len()).sum::<usize>() as f64 / 1e6,
            compiled.as_millis(),
            (total - compiled).as_millis(),
            total.as_micros() / count as u128,
        );
    }
    Ok(())
}
