//! Prints the walls of maps, or their errors: `cargo run -p marchland-maps --example read -- MAP.tmx…`

use std::process::ExitCode;

use marchland_maps::{Loaded, Places, Reader};

fn main() -> ExitCode {
    let mut code = ExitCode::SUCCESS;
    for path in std::env::args_os().skip(1) {
        match Reader::LATEST.load(&path, &[Places { layer: "spawn", needed: true }]) {
            Ok(Loaded { map, report, .. }) => {
                let ([columns, rows], tile_m) = (map.ground.size(), map.ground.tile_m());
                eprintln!("{}: {report}", report.map.display());
                report.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
                println!("{columns} columns and {rows} rows of {tile_m} m, {} objects", map.objects.len());
                for row in 0..rows as i32 {
                    println!(
                        "{}",
                        (0..columns as i32)
                            .map(|column| if map.ground.is_solid(column, row) { '#' } else { '.' })
                            .collect::<String>()
                    );
                }
            }
            Err(error) => {
                eprintln!("{error}");
                code = ExitCode::FAILURE;
            }
        }
    }
    code
}
