//! The names that generated clients get from a game's name.

/// The generated class: `my-game` and `mygame` give `MyGame`, and `meadow` gives `MeadowGame`. With that ending it
/// cannot clash with a built-in class, and is unlikely to clash with one of the game's types.
pub(crate) fn class_name(game: &str) -> String {
    let game = game.trim_start_matches(|c: char| !c.is_ascii_alphabetic());
    let stem = game.strip_suffix("game").or_else(|| game.strip_suffix("Game")).unwrap_or(game);
    let words = stem.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.map(|word| word[..1].to_uppercase() + &word[1..]).collect::<String>() + "Game"
}

/// The name of the generated files, without an extension. `main.gd` and `main.ts` are left to the game.
pub(crate) fn file_stem(game: &str) -> String {
    let stem = game.replace(|c: char| !c.is_alphanumeric() && c != '-', "_");
    if ["", "main"].contains(&stem.as_str()) { format!("{stem}_game") } else { stem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_gives_a_class_and_a_file_in_the_folder() {
        for (game, class, stem) in [
            ("mygame", "MyGame", "mygame"),
            ("my-game", "MyGame", "my-game"),
            ("node", "NodeGame", "node"),
            ("main", "MainGame", "main_game"),
            ("../7 Höhlen", "HHlenGame", "___7_Höhlen"),
            ("", "Game", "_game"),
        ] {
            assert_eq!([class_name(game), file_stem(game)], [class, stem]);
        }
    }
}
