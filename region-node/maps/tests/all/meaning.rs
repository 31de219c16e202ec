//! What tiles and objects mean for who walks there.

use std::collections::BTreeMap;

use crate::writer::{Way, draw, load, load_text, rows};

#[test]
fn the_highest_tile_that_says_so_is_solid_or_not() {
    let map = draw(&[&[".~~~", "....", "~~~ "], &["  = ", "~*~*", "   *"], &["   *", "  * ", "*   "]])
        .load(Way::PLAIN)
        .unwrap();
    // A bridge over water, flowers on water, and nothing but a flower: one can stand on that.
    assert_eq!(rows(&map), [".#.#", "#.#.", "###."]);
    let class = |x: usize, z: usize| map.class_names[map.classes[4 * z + x] as usize].as_str();
    assert_eq!(
        [class(0, 0), class(2, 0), class(3, 0), class(2, 1), class(3, 2)],
        ["grass", "bridge", "water", "water", ""]
    );
}

#[test]
fn a_layer_or_its_group_says_it_for_all_of_its_tiles() {
    let text = draw(&[&["...."], &[" ** "], &["   ~"]]).text();
    let solid = "<properties><property name=\"Solid\" value=\"true\"/></properties>";
    let second = text.match_indices("<layer").nth(1).unwrap().0;
    let inside = second + text[second..].find('>').unwrap() + 1;
    let layer = format!("{}{solid}{}", &text[..inside], &text[inside..]);
    assert_eq!(rows(&load_text(&layer).unwrap()), [".###"]);
    let end = text.rfind("</layer>").unwrap() + 8;
    let free = solid.replace("true", "0");
    let group = format!("{}<group>{free}{}</group>{}", &text[..second], &text[second..end], &text[end..]);
    assert_eq!(rows(&load_text(&group).unwrap()), ["...."]);
}

#[test]
fn where_nothing_is_drawn_nobody_stands_and_a_finite_map_keeps_its_size() {
    let drawn = draw(&[&[".. ", "   "]]);
    assert_eq!(rows(&drawn.load(Way::PLAIN).unwrap()), ["..#", "###"]);
    let infinite = Way { infinite: Some((4, [0, 0])), ..Way::PLAIN };
    assert_eq!(rows(&drawn.load(infinite).unwrap()), [".."]);
}

#[test]
fn numbers_and_answers_may_be_of_any_type() {
    let text = draw(&[&[".~"]]).text();
    let tile_m =
        |written: &str| load_text(&text.replace("type=\"int\" value=\"2\"", written)).map(|map| map.ground.tile_m());
    assert_eq!(tile_m("type=\"float\" value=\"1.5\""), Ok(1.5));
    assert_eq!(tile_m("value=\"3\""), Ok(3.0));
    assert_eq!(rows(&load_text(&text.replace(" type=\"bool\"", "")).unwrap()), [".#"]);
}

#[test]
fn objects_are_where_their_middle_is_seen() {
    let drawn = draw(&[&["....", "....", "....", "...."]]);
    let objects = r#"<objectgroup name="ore" offsetx="16">
        <object id="2" name="plain" type="copper" x="8" y="8">
            <properties><property name="rich" type="int" value="3"/></properties></object>
        <object id="3" x="0" y="0" width="32" height="16"/>
        <object id="4" x="16" y="16" width="32" height="16" rotation="90"/>
        <object id="5" gid="1" x="0" y="48" width="32" height="32"/>
        <object id="6" gid="1" x="0" y="48"/>
        <object id="7" template="vein.tx" x="16" y="16"/>
        <object id="8" template="vein.tx" name="own" x="16" y="16" width="16" height="16"/>
    </objectgroup></map>"#;
    let template = r#"<template><tileset firstgid="1" source="../sets/vein.tsx"/>
        <object name="vein" class="iron" gid="1" width="32" height="32">
        <properties><property name="rich" value="yes"/></properties></object></template>"#;
    let tileset = r#"<tileset name="v" tilewidth="16" tileheight="16" objectalignment="topleft" tilecount="1">
        <image source="v.png"/></tileset>"#;
    let map = drawn.text().replace("</map>", objects);
    let files = [("maps/map.tmx", map.as_str()), ("maps/vein.tx", template), ("maps/../sets/vein.tsx", tileset)];
    let files: BTreeMap<_, _> = files.into_iter().map(|(path, text)| (path.into(), text.into())).collect();
    let read = load(&files).unwrap();
    // 16 pixels are 2 m, by which the layer is shifted east.
    let expected = [[3.0, 1.0], [4.0, 1.0], [3.0, 4.0], [4.0, 4.0], [3.0, 5.0], [6.0, 4.0], [5.0, 3.0]];
    for (found, expected) in read.places("ore").zip(expected) {
        assert!((0..2).all(|axis| (found[axis] - expected[axis]).abs() < 1e-5), "{found:?} {expected:?}");
    }
    let told: Vec<_> = read
        .objects
        .iter()
        .map(|object| (&*object.layer, &*object.name, &*object.class, object.properties.get("rich").map(|r| &**r)))
        .collect();
    assert_eq!(told[..2], [("spawn", "", "", None), ("ore", "plain", "copper", Some("3"))]);
    assert_eq!(told[6..], [("ore", "vein", "iron", Some("yes")), ("ore", "own", "iron", Some("yes"))]);
}
