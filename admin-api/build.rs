//! Embeds the console and the browser client: every script, style, image and page directly in their folders.
//!
//! A list by hand would be one more place to forget; what a directory holds at build time is what the node serves.

use std::error::Error;
use std::fmt::Write as _;
use std::path::Path;

fn main() -> Result<(), Box<dyn Error>> {
    embed("console", "console.rs")?;
    embed("../clients/web", "play.rs")
}

fn embed(folder: &str, table: &str) -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed={folder}");
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path().canonicalize()?;
        let content_type = match path.extension().and_then(|extension| extension.to_str()) {
            Some("html") => "text/html; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            Some("png") => "image/png",
            _ => continue,
        };
        let name = path.file_name().and_then(|name| name.to_str()).ok_or("a page's name is not UTF-8")?.to_owned();
        files.push((name, content_type, path));
    }
    files.sort();
    let mut code = String::from("&[\n");
    for (name, content_type, path) in &files {
        println!("cargo:rerun-if-changed={}", path.display());
        writeln!(code, "    ({name:?}, {content_type:?}, include_bytes!({path:?})),")?;
    }
    code.push_str("]\n");
    let out = std::env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?;
    std::fs::write(Path::new(&out).join(table), code)?;
    Ok(())
}
