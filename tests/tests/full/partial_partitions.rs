//! Lasting faults of the links between real nodes (P40).

use tests::partial_partitions::Fault::{Firewall, LargePackets, LargePacketsOnOneLink, LinkDown, OneWay};
use tests::partial_partitions::survive;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clusters_keep_working_and_name_the_fault_while_links_are_broken() -> anyhow::Result<()> {
    survive(3, &[LinkDown, OneWay, LargePacketsOnOneLink, LargePackets, Firewall]).await?;
    survive(5, &[OneWay, Firewall]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_do_not_return_to_a_node_whose_network_comes_and_goes() -> anyhow::Result<()> {
    tests::partial_partitions::flapping_node().await
}
