//! Files that are compiled into a game.

/// A map or a table. [`content!`](crate::content) makes one.
#[derive(Clone, Copy, Debug)]
pub struct Content {
    /// The path that errors name. Its extension selects the format.
    pub path: &'static str,
    /// The file as it was saved.
    pub bytes: &'static [u8],
}

/// Compiles a file into the game: `content!("content/map.tmx")`. The path is relative to the game's `Cargo.toml`.
#[macro_export]
macro_rules! content {
    ($path:literal) => {
        $crate::Content { path: $path, bytes: include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", $path)) }
    };
}
