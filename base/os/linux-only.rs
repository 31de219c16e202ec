//! The build script of packages that need Linux. Elsewhere it gives one clear error instead of the compiler's many.

fn main() {
    println!("cargo::rerun-if-changed=../base/os/linux-only.rs");
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        println!(
            "cargo::error=the simulator and the fault tests run only on Linux. Use WSL or a container, or test a \
             game with plain `cargo test` and `marchland drill`. See docs/desktops.md"
        );
    }
}
