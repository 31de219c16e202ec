//! Entities stay with their cells, and free them wherever they are.

use super::*;

fn build(shire: &mut Shire, region: u32, first: [i32; 2]) -> Result<EntityId, String> {
    let (reply, _) = shire.perform(Work::new(region, Quarry::BUILD, first, [2, 1], b""));
    reply.map(|id| EntityId(u64::from_le_bytes(id[..].try_into().unwrap())))
}

#[test]
fn an_entity_belongs_to_the_home_of_its_first_cell() {
    // The border runs through a plot whose centre is east of it.
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.strips(&[(1, 270.0), (2, SIDE_M)]);
    shire.settle();
    let hut = build(&mut shire, 1, [32, 5]).unwrap();
    shire.settle();
    assert_eq!((shire.country.region_of(hut), shire.country.position(hut)), (Some(2), Some([260.0, 0.0, 44.0])));
    assert!(shire.country.regions().all(|region| !region.is_busy()), "it keeps no region awake");

    shire.strips(&[(1, 273.0), (2, SIDE_M)]);
    shire.country.ticks(20);
    shire.settle();
    assert_eq!(shire.country.region_of(hut), Some(1));
}

#[test]
fn a_cell_in_another_region_is_freed_even_if_its_plot_is_lent() {
    let mut shire = Shire::new(Estate::new(), 2, 2);
    let hut = build(&mut shire, 1, [31, 31]).unwrap();
    shire.settle();
    assert_eq!(build(&mut shire, 2, [32, 31]), Err("cell [32, 31] is occupied".into()));
    assert_eq!(Vec::from_iter(shire.world(2).occupied_cells(Plot { x: 8, z: 7 })), [([32, 31], hut)]);

    shire.write(4, [33, 30], [1, 1], b"lent");
    shire.perform(Work::new(1, Quarry::DEMOLISH, [31, 31], [1, 1], b"")).0.unwrap();
    for _ in 0..10 {
        assert_eq!(shire.country.layer_faults(), [""; 0]);
        shire.tick();
    }
    build(&mut shire, 2, [32, 31]).unwrap();
    shire.settle();
}
