//! Loads the twin of this game in GDScript, for tests.

use marchland_script::Pack;

pub fn pack() -> Pack {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/rpg");
    let mut files = Vec::new();
    for folder in ["rules", "content"] {
        for entry in root.join(folder).read_dir().unwrap().map(Result::unwrap).filter(|it| it.path().is_file()) {
            files.push((format!("{folder}/{}", entry.file_name().display()), std::fs::read(entry.path()).unwrap()));
        }
    }
    Pack::compile("rpg", files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..]))).unwrap()
}
