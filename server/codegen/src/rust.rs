//! The Rust types of the schemas. They are committed: a build script would cost every first build half a minute.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use tonic_prost_build::Builder;

use crate::workspace::{COMMAND, Output};

/// The files in `generated/` of the protocol's crate and of the demo game's.
pub fn all(root: &Path) -> Result<Vec<Output>> {
    let messages = || tonic_prost_build::configure().bytes(".").emit_rerun_if_changed(false);
    let mut outputs = modules(root, "base/proto", &["client.proto", "storage.proto", "cluster.proto"], messages())?;
    // The game's service names the actions for clients; nobody calls it by gRPC.
    let without_calls = messages().build_client(false).build_server(false);
    outputs.extend(modules(root, "games/frontier", &["frontier.proto", "parameters.proto"], without_calls)?);
    let mut cluster = protox::Compiler::new([root.join("base/proto/schema")])?;
    let described = cluster.include_imports(true).open_file("cluster.proto")?.encode_file_descriptor_set();
    outputs.push(Output { path: PathBuf::from("base/proto/generated/cluster.bin"), content: described });
    Ok(outputs)
}

/// A file for each package of these schemas, which lie in `schema/` of the crate in `folder`.
fn modules(root: &Path, folder: &str, schemas: &[&str], builder: Builder) -> Result<Vec<Output>> {
    let files = protox::compile(schemas, [root.join(folder).join("schema")])
        .with_context(|| format!("cannot compile the schemas of {folder}"))?;
    // The generator writes to a folder, and nowhere else.
    let written = tempfile::tempdir()?;
    builder.out_dir(written.path()).compile_fds(files)?;
    let mut outputs = Vec::new();
    for entry in fs::read_dir(written.path())? {
        let entry = entry?;
        let content = format!("// Written by `{COMMAND}`. Do not edit.\n{}", fs::read_to_string(entry.path())?);
        outputs.push(Output {
            path: Path::new(folder).join("generated").join(entry.file_name()),
            content: content.into(),
        });
    }
    outputs.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(outputs)
}
