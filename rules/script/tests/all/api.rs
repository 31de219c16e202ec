//! Keeps the API of scripts, its reference and the API of Rust in step.

use std::collections::BTreeSet;
use std::path::Path;

use marchland_script::{reference, stubs};

#[test]
fn the_reference_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/gdscript-api.md");
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        std::fs::write(&path, reference()).unwrap();
    }
    let found = std::fs::read_to_string(path).unwrap().replace("\r\n", "\n");
    assert!(found == reference(), "run this test with MARCHLAND_WRITE_VECTORS=1");
}

/// The methods of Rust that scripts have under another name, or not at all. `docs/gdscript.md` explains the latter.
const NOT_BOUND: [(&str, &str); 3] = [
    (
        "App",
        "build column_refers convert_to_goods has_setting is_retiring map_file map_reader new \
         on_character_changed on_character_event on_instance_event on_presence on_retired plugin \
         property_refers publishable published_maps requires resource setting task track_all track_setting \
         untracked_setting version wrap",
    ),
    (
        "Ctx",
        "behaviour character get get_mut iter or_undo postpone random resource_mut search_max_m send_postponed \
         set_item_data setting settings time_zone with_ledger_class",
    ),
    ("ServiceCtx", "behaviour display_name mute_account random region_of setting settings time_zone"),
];

/// The documented methods in the `impl` blocks of a type.
fn methods(folder: &Path, ty: &str, found: &mut BTreeSet<String>) {
    for path in folder.read_dir().unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            methods(&path, ty, found);
            continue;
        }
        let (mut is_inside, mut is_hidden_block, mut is_hidden) = (false, false, false);
        for line in std::fs::read_to_string(path).unwrap().lines() {
            if let Some(rest) = line.strip_prefix("impl") {
                let name = rest.trim_start_matches("<'a>").trim().split(['<', ' ']).next();
                is_inside = name == Some(ty) && !rest.contains(" for ");
                is_hidden_block = std::mem::take(&mut is_hidden);
            } else if !line.trim().starts_with("//")
                && let Some((before, rest)) = line.split_once("fn ")
                && !std::mem::take(&mut is_hidden)
                && is_inside
                && !is_hidden_block
                && before == "    pub "
            {
                found.extend(rest.split(['<', '(']).next().map(String::from));
            }
            is_hidden |= line.trim() == "#[doc(hidden)]";
        }
    }
}

#[test]
fn each_method_of_rust_is_bound_or_listed() {
    for (ty, listed) in NOT_BOUND {
        let mut all = BTreeSet::new();
        methods(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../src"), ty, &mut all);
        let (_, stub) = stubs().iter().find(|(_, text)| text.contains(&format!("class_name {ty}\n"))).unwrap();
        all.retain(|name| !stub.contains(&format!("func {name}(")));
        assert_eq!(Vec::from_iter(all).join(" "), listed, "{ty}");
    }
}
