//! Tests RabbitMQ with quorum queues and with mirrored queues. The tests run in a lab, which is a cluster that schism creates on
//! this machine. They need root and Debian's package `rabbitmq-server`.

use crate::{support::Shell, targets::root};

/// A configuration that cuts the leader off from all other nodes. The partition lasts long enough for the nodes to notice it.
const CUT: &str = "
target: { adapter: rabbitmq }
cluster: { lab: 3 }
workload: queue
run: { time: 20s }
schedule:
  script:
    - { at: 2s, inject: partition@leader, for: 15s }
";

#[test]
#[ignore = "needs root, sshd, nft and rabbitmq-server"]
fn quorum_queues_keep_every_message_over_a_partition_and_a_kill() {
    let _alone = root::alone(&["rabbitmq-server"]);
    let shell = Shell::new();
    shell.write(
        "cut.yaml",
        &format!("{CUT}    - {{ at: 18s, inject: kill@leader, for: 2s }}\n"),
    );
    shell.judged(&["run", "cut.yaml"]).code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft and rabbitmq-server"]
fn mirrored_queues_lose_what_one_side_of_a_partition_acknowledged() {
    let _alone = root::alone(&["rabbitmq-server"]);
    let shell = Shell::new();
    shell.write("cut.yaml", CUT);
    let options = [
        "target.queues=mirrored",
        "target.partition_handling=autoheal",
    ];
    let said = shell.judged(&["run", "cut.yaml", "--set", options[0], "--set", options[1]]);
    said.code(1)
        .says("lost message")
        .says("mirrored queues keep working on both sides");
    root::assert_nothing_left(shell.path());
}

mod releases {
    use super::*;

    /// The clients give up on subscriptions that the server makes later.
    const UNANSWERED: &str = "
target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 3 }
workload: consumers
run: { time: 40s, concurrency: 8n }
schedule:
  story: [episode plain n1, hold all, load, wait 5s, settle, load, wait 3s, settle]
";

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn a_connection_that_a_client_gave_up_keeps_no_messages() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        shell.write("hold.yaml", UNANSWERED);
        shell.judged(&["run", "hold.yaml"]).code(0).says("PASS");
        root::assert_nothing_left(shell.path());
    }

    /// Every step waits long enough for the one before it.
    const TASKS: &str = "
target: { adapter: rabbitmq, version: 4.2.5, tiny: true }
cluster: { lab: 3 }
workload: queue
run: { time: 60s }
schedule:
  script:
    - { at: 5s, inject: { maintenance: { chore: replace-replicas } }, for: 1s }
    - { at: 25s, inject: move-leader, for: 1s }
    - { at: 45s, inject: membership@leader, for: 5s }
";

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn quorum_queues_lose_nothing_to_an_operators_tasks() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        shell.write("tasks.yaml", TASKS);
        shell
            .judged(&["run", "tasks.yaml", "--rate", "50/s"])
            .code(0)
            .says("3 injected, 3 verified, 2 healed");
        root::assert_nothing_left(shell.path());
    }
}

#[test]
#[ignore = "needs root, sshd, nft and rabbitmq-server"]
fn held_messages_come_again_after_a_kill() {
    let _alone = root::alone(&["rabbitmq-server"]);
    let shell = Shell::new();
    super::applications::run(
        &shell,
        "run rabbitmq --lab 1 --workload consumers --faults kill --time 20s",
    )
    .code(0)
    .says("PASS");
    root::assert_nothing_left(shell.path());
}
