//! Lists the files of `content_folder!` and `game_files!`.

use std::io;
use std::path::{Path, PathBuf};

use proc_macro2::{Span, TokenStream};
use quote::quote;
use syn::LitStr;

/// Levels, and Tiled's maps, tilesets and templates.
const EXTENSIONS: [&str; 8] = ["level", "tmx", "tmj", "tsx", "tsj", "tx", "tj", "json"];

/// Scripts, tables and resources, and the files with which Godot gives uids and hides folders.
const SCRIPT_EXTENSIONS: [&str; 9] = ["gd", "csv", "tsv", "txt", "toml", "tres", "uid", "import", "gdignore"];

pub(crate) fn expand(folder: &LitStr) -> syn::Result<TokenStream> {
    let paths = paths(&folder.value(), &EXTENSIONS, folder.span())?;
    Ok(quote!([#(::marchland::content!(#paths)),*]))
}

pub(crate) fn expand_game_files() -> syn::Result<TokenStream> {
    let extensions = [&EXTENSIONS[..], &SCRIPT_EXTENSIONS].concat();
    let mut all = paths("rules", &extensions, Span::call_site())?;
    if root().join("content").exists() {
        all.extend(paths("content", &extensions, Span::call_site())?);
    }
    Ok(quote!([#(::marchland::content!(#all)),*]))
}

fn root() -> PathBuf {
    std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default().into()
}

fn paths(name: &str, extensions: &[&str], span: Span) -> syn::Result<Vec<String>> {
    let (root, fail) = (root(), |text: String| syn::Error::new(span, text));
    if !root.join("build.rs").exists() {
        return Err(fail(format!(
            "Cargo would not notice new files in this folder. Add a build.rs next to Cargo.toml with:\n\
             fn main() {{ println!(\"cargo::rerun-if-changed={name}\"); }}"
        )));
    }
    let mut paths = Vec::new();
    list(&root, name.trim_end_matches('/'), extensions, &mut paths)
        .map_err(|error| fail(format!("cannot list {name}: {error}")))?;
    paths.sort_unstable();
    Ok(paths)
}

fn list(root: &Path, folder: &str, extensions: &[&str], paths: &mut Vec<String>) -> io::Result<()> {
    for entry in std::fs::read_dir(root.join(folder))? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let (path, extension) = (format!("{folder}/{name}"), name.rsplit_once('.').map(|it| it.1.to_ascii_lowercase()));
        match extension {
            // Such as `.godot`, and the `._map.tmx` that macOS leaves on other file systems.
            _ if name.starts_with('.') && name != ".gdignore" || name == "drafts" => {}
            _ if root.join(&path).is_dir() => list(root, &path, extensions, paths)?,
            Some(extension) if extensions.contains(&&*extension) => paths.push(path),
            _ => {}
        }
    }
    Ok(())
}
