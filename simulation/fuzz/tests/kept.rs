//! Runs each target on its seeds, and on the inputs in `kept/`: each of these once made its target fail.

use std::path::Path;

use marchland_fuzz::TARGETS;

#[test]
fn every_target_takes_its_seeds_and_is_known_to_the_script() {
    for target in &TARGETS {
        let seeds = (target.seeds)();
        assert!(!seeds.is_empty(), "{}", target.name);
        seeds.iter().for_each(|seed| (target.run)(seed));
    }
    let names = TARGETS.each_ref().map(|target| target.name).join(" ");
    assert!(include_str!("../run").replace("\\\n", "").contains(&format!("targets=\"{names}\"")));
}

#[test]
fn inputs_that_once_failed_pass() {
    for folder in Path::new(env!("CARGO_MANIFEST_DIR")).join("kept").read_dir().unwrap().map(Result::unwrap) {
        let target = TARGETS.iter().find(|target| folder.file_name() == target.name).expect("a target's name");
        for input in folder.path().read_dir().unwrap().map(Result::unwrap) {
            println!("{}", input.path().display());
            (target.run)(&std::fs::read(input.path()).unwrap());
        }
    }
}
