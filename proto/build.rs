//! Compiles the schema with a compiler written in Rust, so that nobody needs protoc.

use std::error::Error;
use std::path::Path;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=schema");
    let files = protox::compile(["schema/client.proto", "schema/storage.proto", "schema/cluster.proto"], ["schema"])?;
    let described =
        protox::Compiler::new(["schema"])?.include_imports(true).open_file("cluster.proto")?.encode_file_descriptor_set();
    std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join("cluster.bin"), described)?;
    tonic_prost_build::configure().bytes(".").compile_fds(files)?;
    Ok(())
}
