//! GDScript, as source and as a compiled program. Whatever is accepted also runs.

use marchland_gdscript::{Machine, Printed, Program, Source, compile};
use marchland_script::{Pack, Tests};

const SAMPLE: &str = include_str!("../../../rules/gdscript/tests/all/sample.gd");
const PACK_HEADER: &[u8] = b"marchland pack 1\n";
const PATH: &str = "a.gd";
/// Enough for the sample, and few enough to keep endless loops cheap.
const STEPS: u64 = 20_000;

pub(crate) fn source_seeds() -> Vec<Vec<u8>> {
    vec![SAMPLE.into()]
}

pub(crate) fn program_seeds() -> Vec<Vec<u8>> {
    vec![compile(&[Source::new(PATH, SAMPLE)]).expect("a good sample").encode()]
}

pub(crate) fn run_source(data: &[u8]) {
    match compile(&[Source::new(PATH, &String::from_utf8_lossy(data))]) {
        Ok(program) => assert!(starts(program), "the compiler has evaluated the same constants"),
        Err(errors) => assert!(errors.to_string().contains(PATH)),
    }
}

pub(crate) fn run_program(data: &[u8]) {
    drop(Program::decode(data).map(starts));
}

fn starts(program: Program) -> bool {
    let script = program.script(PATH).unwrap_or_default();
    let Ok(mut machine) = Machine::new(program.into()) else { return false };
    let mut output = Printed::default();
    machine.reset(STEPS);
    let mut run = machine.run(&mut output);
    drop(run.call_named(script, "new", &[]).and_then(|instance| run.call_named(instance, "test", &[])));
    true
}

/// The checksum is left out, so that changes reach the decoder.
pub(crate) fn pack_seeds() -> Vec<Vec<u8>> {
    let files = [
        ("rules/well.gd", &include_bytes!("../../../games/meadow/rules/well.gd")[..]),
        ("rules/shared/limits.gd", include_bytes!("../../../games/meadow/rules/shared/limits.gd")),
    ];
    vec![Pack::compile("game", files).expect("a good sample").encode().split_off(PACK_HEADER.len() + 4)]
}

pub(crate) fn run_pack(data: &[u8]) {
    if let Ok(pack) = Pack::decode(&[PACK_HEADER, &crc32fast::hash(data).to_le_bytes(), data].concat()) {
        drop(Tests::new(&pack));
    }
}
