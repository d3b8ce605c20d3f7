//! Tests that a crash after any write of a snapshot installation leaves one complete generation (P16).

use super::*;

#[test]
fn p16_a_crash_anywhere_leaves_one_whole_generation() {
    let (_, leader_engine) = memory();
    let leader = bootstrapped(&leader_engine, R1);
    apply(
        &leader,
        Applied { conf_state: Some(bytes("voters 1 2")), ..at(500, 9) },
        (0..40).map(|n| put(&format!("{n:02}"), "new")),
    );
    let new = leader.hash().expect("read");
    let chunks = chunks_of(&leader, 60);

    let recorder = Arc::new(CrashRecorder::default());
    let engine: Arc<dyn Engine> = recorder.clone();
    let (follower, neighbour) = (bootstrapped(&engine, R2), bootstrapped(&engine, R1));
    apply(&neighbour, at(2, 1), [put("mine", "1")]);
    engine.flush().expect("flushed");
    let (neighbour_hash, mut old_hashes) = (neighbour.hash().expect("read"), vec![follower.hash().expect("read")]);
    recorder.images();

    // One snapshot transfer is abandoned midway, and a second snapshot is installed. Entries are applied to the old
    // generation throughout.
    let mut interrupted = follower.stage().expect("staged");
    let mut index = 1;
    let mut old = |follower: &ReplicaStore| {
        index += 1;
        apply(follower, at(index, 1), [put("old", &index.to_string()), put(&format!("{:02}", index % 40), "old")]);
        follower.hash().expect("read")
    };
    for chunk in &chunks[..5] {
        interrupted.feed(chunk.clone()).expect("the chunk must be accepted");
        old_hashes.push(old(&follower));
    }
    let mut staging = follower.stage().expect("staged");
    let mut staged = None;
    for chunk in &chunks {
        staged = staging.feed(chunk.clone()).expect("the chunk must be accepted");
        old_hashes.push(old(&follower));
    }
    let before_flip = recorder.images();
    follower.flip(&staged.expect("the snapshot must be complete")).expect("installed");
    let through_flip = recorder.images();
    apply(&follower, at(501, 9), [put("after", "1")]);
    let after = follower.hash().expect("read");
    let after_flip = recorder.images();

    let (mut was_old, mut was_new) = (0, 0);
    let mut check = |image: &Memory, may_be_old: bool, new_hashes: &[StateHash]| {
        // Also open the crashed engine twice with another crash in between, so that the first cleanup is lost and must
        // be repeated.
        for image in [image.crash(), { reopened_engine(image.crash(), R2).crash() }] {
            let (engine, follower, neighbour) = reopened_pair(image);
            assert_eq!(neighbour.hash().expect("read"), neighbour_hash);
            assert_eq!(orphaned_keys(&*engine), [""; 0]);
            let (hash, state) = (follower.hash().expect("read"), follower.state());
            if state.generation == Generation(0) {
                assert!(may_be_old, "the crash lost an installed snapshot");
                assert!(old_hashes.contains(&hash), "the rows match no state of the old generation");
                assert_eq!(state.conf_state, bytes("voters 1"));
                was_old += 1;
            } else {
                assert!(new_hashes.contains(&hash), "the rows match no state of the new generation");
                assert_eq!((state.generation, state.conf_state), (Generation(2), bytes("voters 1 2")));
                was_new += 1;
            }
            // In every case the replica can install the snapshot again.
            if state.applied < new.index {
                let staged = install(&follower, &chunks);
                follower.flip(&staged).expect("installed");
                assert_eq!(follower.hash().expect("read"), new);
                assert_eq!(orphaned_keys(&*engine), [""; 0]);
            }
        }
    };
    before_flip.iter().for_each(|image| check(image, true, &[]));
    through_flip.iter().for_each(|image| check(image, true, &[new]));
    after_flip.iter().for_each(|image| check(image, false, &[new, after]));
    assert!(was_old > 500 && was_new > 5, "too few crashes were tested: {was_old} old states, {was_new} new ones");
}

fn reopened_engine(image: Memory, replica: ReplicaId) -> Arc<Memory> {
    let engine = Arc::new(image);
    ReplicaStore::open(engine.clone(), replica).expect("opened").expect("the replica must exist");
    engine
}

fn reopened_pair(image: Memory) -> (Arc<dyn Engine>, ReplicaStore, ReplicaStore) {
    let engine: Arc<dyn Engine> = Arc::new(image);
    let open = |replica| ReplicaStore::open(engine.clone(), replica).expect("opened").expect("the replica must exist");
    let (follower, neighbour) = (open(R2), open(R1));
    (engine, follower, neighbour)
}
