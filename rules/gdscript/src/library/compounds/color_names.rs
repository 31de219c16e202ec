//! The named colors. They are those of X11, with the prefix `WEB_` where CSS differs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::color::Color;

const COLORS: &str = "ALICE_BLUE=f0f8ff ANTIQUE_WHITE=faebd7 AQUA=00ffff AQUAMARINE=7fffd4 AZURE=f0ffff BEIGE=f5f5dc \
    BISQUE=ffe4c4 BLACK=000000 BLANCHED_ALMOND=ffebcd BLUE=0000ff BLUE_VIOLET=8a2be2 BROWN=a52a2a \
    BURLYWOOD=deb887 CADET_BLUE=5f9ea0 CHARTREUSE=7fff00 CHOCOLATE=d2691e CORAL=ff7f50 \
    CORNFLOWER_BLUE=6495ed CORNSILK=fff8dc CRIMSON=dc143c CYAN=00ffff DARK_BLUE=00008b \
    DARK_CYAN=008b8b DARK_GOLDENROD=b8860b DARK_GRAY=a9a9a9 DARK_GREEN=006400 DARK_KHAKI=bdb76b \
    DARK_MAGENTA=8b008b DARK_OLIVE_GREEN=556b2f DARK_ORANGE=ff8c00 DARK_ORCHID=9932cc \
    DARK_RED=8b0000 DARK_SALMON=e9967a DARK_SEA_GREEN=8fbc8f DARK_SLATE_BLUE=483d8b \
    DARK_SLATE_GRAY=2f4f4f DARK_TURQUOISE=00ced1 DARK_VIOLET=9400d3 DEEP_PINK=ff1493 \
    DEEP_SKY_BLUE=00bfff DIM_GRAY=696969 DODGER_BLUE=1e90ff FIREBRICK=b22222 FLORAL_WHITE=fffaf0 \
    FOREST_GREEN=228b22 FUCHSIA=ff00ff GAINSBORO=dcdcdc GHOST_WHITE=f8f8ff GOLD=ffd700 \
    GOLDENROD=daa520 GRAY=bebebe GREEN=00ff00 GREEN_YELLOW=adff2f HONEYDEW=f0fff0 HOT_PINK=ff69b4 \
    INDIAN_RED=cd5c5c INDIGO=4b0082 IVORY=fffff0 KHAKI=f0e68c LAVENDER=e6e6fa LAVENDER_BLUSH=fff0f5 \
    LAWN_GREEN=7cfc00 LEMON_CHIFFON=fffacd LIGHT_BLUE=add8e6 LIGHT_CORAL=f08080 LIGHT_CYAN=e0ffff \
    LIGHT_GOLDENROD=fafad2 LIGHT_GRAY=d3d3d3 LIGHT_GREEN=90ee90 LIGHT_PINK=ffb6c1 \
    LIGHT_SALMON=ffa07a LIGHT_SEA_GREEN=20b2aa LIGHT_SKY_BLUE=87cefa LIGHT_SLATE_GRAY=778899 \
    LIGHT_STEEL_BLUE=b0c4de LIGHT_YELLOW=ffffe0 LIME=00ff00 LIME_GREEN=32cd32 LINEN=faf0e6 \
    MAGENTA=ff00ff MAROON=b03060 MEDIUM_AQUAMARINE=66cdaa MEDIUM_BLUE=0000cd MEDIUM_ORCHID=ba55d3 \
    MEDIUM_PURPLE=9370db MEDIUM_SEA_GREEN=3cb371 MEDIUM_SLATE_BLUE=7b68ee MEDIUM_SPRING_GREEN=00fa9a \
    MEDIUM_TURQUOISE=48d1cc MEDIUM_VIOLET_RED=c71585 MIDNIGHT_BLUE=191970 MINT_CREAM=f5fffa \
    MISTY_ROSE=ffe4e1 MOCCASIN=ffe4b5 NAVAJO_WHITE=ffdead NAVY_BLUE=000080 OLD_LACE=fdf5e6 \
    OLIVE=808000 OLIVE_DRAB=6b8e23 ORANGE=ffa500 ORANGE_RED=ff4500 ORCHID=da70d6 \
    PALE_GOLDENROD=eee8aa PALE_GREEN=98fb98 PALE_TURQUOISE=afeeee PALE_VIOLET_RED=db7093 \
    PAPAYA_WHIP=ffefd5 PEACH_PUFF=ffdab9 PERU=cd853f PINK=ffc0cb PLUM=dda0dd POWDER_BLUE=b0e0e6 \
    PURPLE=a020f0 REBECCA_PURPLE=663399 RED=ff0000 ROSY_BROWN=bc8f8f ROYAL_BLUE=4169e1 \
    SADDLE_BROWN=8b4513 SALMON=fa8072 SANDY_BROWN=f4a460 SEA_GREEN=2e8b57 SEASHELL=fff5ee \
    SIENNA=a0522d SILVER=c0c0c0 SKY_BLUE=87ceeb SLATE_BLUE=6a5acd SLATE_GRAY=708090 SNOW=fffafa \
    SPRING_GREEN=00ff7f STEEL_BLUE=4682b4 TAN=d2b48c TEAL=008080 THISTLE=d8bfd8 TOMATO=ff6347 \
    TRANSPARENT=ffffff00 TURQUOISE=40e0d0 VIOLET=ee82ee WEB_GRAY=808080 WEB_GREEN=008000 \
    WEB_MAROON=800000 WEB_PURPLE=800080 WHEAT=f5deb3 WHITE=ffffff WHITE_SMOKE=f5f5f5 YELLOW=ffff00 \
    YELLOW_GREEN=9acd32";

/// Each color with the name of its constant, by the key of that name.
static BY_KEY: LazyLock<BTreeMap<String, (&str, Color)>> = LazyLock::new(|| {
    let rows = COLORS.split(' ').filter_map(|row| row.split_once('='));
    rows.map(|(name, code)| (key(name), (name, Color::from_code(code).expect("the table has valid codes")))).collect()
});

fn key(name: &str) -> String {
    name.replace([' ', '-', '_', '\'', '.'], "").to_ascii_uppercase()
}

/// It ignores case and separators, as `Color("dark red")` does.
pub(super) fn find(name: &str) -> Option<Color> {
    BY_KEY.get(&key(name)).map(|(_, color)| *color)
}

/// It needs the exact name, as `Color.DARK_RED` does.
pub(super) fn constant(name: &str) -> Option<Color> {
    BY_KEY.get(&key(name)).filter(|(exact, _)| *exact == name).map(|(_, color)| *color)
}
