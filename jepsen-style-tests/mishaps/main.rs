//! The chaos test: the runner with the demo's players, and one long fault at a time.

fn main() -> std::process::ExitCode {
    marchland_jepsen::runner::chaos::main()
}
