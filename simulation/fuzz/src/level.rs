//! Levels. An input is read both as a file and as its payload, because few mutations survive the checksum.

use marchland_maps::{LevelFile, samples};
use marchland_region_core::level::{Parts, Pose};

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let (yard, objects) = samples::yard();
    let height_maps = vec![samples::hills([0.0; 2], 2, 1.0)];
    let file = LevelFile::write(&Parts { triangles: yard.triangles[..12].into(), height_maps, ..yard }, &objects);
    let mut payload = Vec::new();
    std::io::copy(&mut flate2::read::ZlibDecoder::new(&file[24..]), &mut payload).expect("a good file");
    LevelFile::read(LevelFile::pack(&payload).into()).expect("a good payload");
    vec![file, payload]
}

pub(crate) fn run(data: &[u8]) {
    for file in [data.to_vec(), LevelFile::pack(data)].into_iter().filter_map(|it| LevelFile::read(it.into()).ok()) {
        let Ok(position) = file.spawn_point("", [0.5, 1.0, 0.5]) else { continue };
        let step = |pose, _| file.level.step(pose, [0.6, 0.8], 5.0, 25, true, &[]);
        let end = (0..20).fold(Pose { position, rise: None }, step).position;
        assert!(end.iter().all(|part| part.is_finite()) && file.level.separation(position, end, &[]).is_finite());
        assert!(file.level.path(position, end, &[], 100).1 < 1000);
    }
}
