//! The runner of the Jepsen-style tests. It is also the server of the workloads' game.

fn main() -> std::process::ExitCode {
    marchland_jepsen::runner::main()
}
