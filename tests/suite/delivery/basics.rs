//! The main job on real input: every record of several partitions is in the table once.

use crate::harness::{PATIENCE, Place, Rig, on_both};

on_both!(records_of_several_partitions_arrive_once, a_clean_stop_is_noted_and_the_next_owner_runs);

async fn records_of_several_partitions_arrive_once<P: Place>() {
    let mut rig = Rig::<P>::of("basics", 3).await;
    rig.produce(5_000).await;
    rig.run_until_end().await;
    rig.each_once().await;
    for partition in 0..3 {
        assert_eq!(rig.stored(partition).await, 5_000);
    }
}

async fn a_clean_stop_is_noted_and_the_next_owner_runs<P: Place>() {
    let mut rig = Rig::<P>::of("stop", 2).await;
    for _ in 0..2 {
        rig.produce(10).await;
        let process = rig.run();
        rig.all_once().await;
        assert_eq!(rig.schema.texts("SELECT state FROM kafka_offsets").await, ["running", "running"]);
        process.terminate();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
        let noted = "SELECT concat(state, coalesce(state_reason, '')) FROM kafka_offsets";
        assert_eq!(rig.schema.texts(noted).await, ["ended", "ended"], "{}", process.text());
    }
}
