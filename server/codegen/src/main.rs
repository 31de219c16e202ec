//! `cargo run -p marchland-codegen`: writes the generated files. With `--check` it writes nothing and fails when one is
//! out of date.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use marchland_codegen::{generate, stale, workspace_root};

const USAGE: &str = "expected no arguments, or --check";

fn run() -> Result<()> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        [] => workspace(false),
        ["--check"] => workspace(true),
        _ => bail!("unknown arguments {}: {USAGE}", arguments.join(" ")),
    }
}

/// Writes the generated files of this workspace, or only compares them.
fn workspace(check: bool) -> Result<()> {
    let root = workspace_root();
    let outputs = generate(&root)?;
    let stale = stale(&root, &outputs);
    if check && !stale.is_empty() {
        let names: Vec<_> = stale.iter().map(|output| output.path.display().to_string()).collect();
        bail!("out of date: {}; run `cargo run -p marchland-codegen`", names.join(", "));
    }
    for output in stale {
        write(&root.join(&output.path), &output.content)?;
    }
    Ok(())
}

fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    std::fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))?;
    println!("wrote {}", path.display());
    Ok(())
}

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
