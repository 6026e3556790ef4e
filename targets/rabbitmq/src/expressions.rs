//! Erlang expressions that check and configure running nodes. `erl_call` sends an expression to a node, and prints the result
//! within milliseconds. `rabbitmqctl` could do the same, but needs seconds to start.

use kit::{Digest, Node};

/// An expression that returns the state of a node, which [`problem`] reads. `{size}` is the number of nodes that
/// must be running in the cluster. `{apart}` says whether nodes may stay separated after a partition.
///
/// RabbitMQ 4.3 has no Mnesia, and lacks the functions that report its members and partitions. Versions before 3.12 lack
/// `rabbit_nodes:list_running`.
const HEALTHY: &str = r#"
Serves = try
  rabbit:is_running() andalso [L || L <- rabbit_networking:node_listeners(node()), element(3, L) =:= amqp] =/= []
catch _:_ -> false end,
case Serves of
  false -> starting;
  true ->
    Met = length(try rabbit_nodes:list_running() catch error:undef -> rabbit_mnesia:cluster_nodes(running) end),
    case try rabbit_node_monitor:partitions() catch error:undef -> [] end of
      [_ | _] when {apart} -> healthy;
      [_ | _] = Lost -> lists:flatten(io_lib:format("partitioned ~w", [Lost]));
      [] when Met < {size} -> lists:flatten(io_lib:format("joined ~b of {size}", [Met]));
      [] -> healthy
    end
end.
"#;

/// The beginning of the message about a node that serves, but misses other nodes.
pub(crate) const SPLIT: &str = "the cluster is not whole";

/// An expression that reads this node's own replica of each quorum queue. For each, it returns the queue's name, the Raft index
/// that the replica has applied, and the number of messages at this index, followed by a semicolon.
pub(crate) const REPLICAS: &str = r#"
lists:flatten([";" | [io_lib:format("~s ~b ~b;", [element(4, amqqueue:get_name(Queue)), Index, Messages])
  || Queue <- rabbit_amqqueue:list(), amqqueue:get_type(Queue) =:= rabbit_quorum_queue, {Name, _} <- [amqqueue:get_pid(Queue)],
     {ok, {{Index, _}, Messages}, _} <- [catch ra:local_query({Name, node()}, fun rabbit_fifo:query_messages_total/1, 1000)]]]).
"#;

/// An expression that gives each classic queue a mirror on every node. New mirrors copy the existing messages.
pub(crate) const MIRROR: &str = r#"
rabbit_policy:parse_set(<<"/">>, <<"mirrored">>, <<".*">>, <<"{\"ha-mode\":\"all\",\"ha-sync-mode\":\"automatic\"}">>,
  <<"0">>, <<"queues">>, <<"schism">>).
"#;

/// An expression that returns whether the node is the leader of any queue.
pub(crate) const LEADS: &str = r#"
lists:any(fun (Queue) ->
  case amqqueue:get_pid(Queue) of {_, Node} -> Node; Pid -> node(Pid) end =:= node()
end, rabbit_amqqueue:list()).
"#;

/// Returns the expression that checks whether a node accepts clients and is connected to all other nodes. The cluster has `size`
/// nodes. If `apart` is true, a node that a partition has separated from others also counts as healthy.
pub(crate) fn healthy(size: usize, apart: bool) -> String {
    let question = HEALTHY.replace("{size}", &size.to_string());
    question.replace("{apart}", &apart.to_string())
}

/// The reason why a node is not healthy.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Problem {
    /// Whether the node serves, and only misses other nodes.
    pub(crate) is_split: bool,
    pub(crate) why: String,
}

/// Reads a node's answer to [`healthy`]. Returns `None` if the node is healthy.
pub(crate) fn problem(answer: Result<String, String>) -> Option<Problem> {
    let (is_split, why) = match &answer {
        Ok(state) => match state.split_once(' ').unwrap_or((state, "")) {
            ("healthy", _) => return None,
            ("starting", _) => (false, "it is not accepting clients yet".to_owned()),
            ("partitioned", lost) => (
                true,
                format!("{SPLIT}: it is still partitioned from {lost}"),
            ),
            ("joined", some) => (true, format!("{SPLIT}: {some} nodes have joined it")),
            _ => (false, state.clone()),
        },
        Err(why) => (false, why.clone()),
    };
    Some(Problem { is_split, why })
}

/// Reads a node's answer to [`REPLICAS`].
pub(crate) fn digests(node: &Node, answer: &str) -> Vec<Digest> {
    let digest = |queue: &str| match queue.split(' ').collect::<Vec<_>>()[..] {
        [name, index, messages] => Some(Digest {
            node: node.name.clone(),
            of: format!("queue {name}"),
            position: format!("raft index {index}"),
            digest: format!("{messages} messages"),
        }),
        _ => None,
    };
    answer.split(';').filter_map(digest).collect()
}

/// Returns the value in an answer of `erl_call`, which has the form `{ok, value}`.
pub(crate) fn value(answer: &str) -> Option<&str> {
    let value = answer.trim().strip_prefix("{ok,")?.strip_suffix('}')?;
    Some(value.trim().trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_replica_has_a_digest_at_its_raft_index() {
        let node = Node::new("n1", "10.77.0.1");
        let all = digests(&node, ";schism.queue.0 512 3;schism.queue.1 40 0;");
        let all: Vec<_> = all
            .iter()
            .map(|d| format!("{}, {}, {}", d.of, d.position, d.digest))
            .collect();
        assert_eq!(
            all,
            [
                "queue schism.queue.0, raft index 512, 3 messages",
                "queue schism.queue.1, raft index 40, 0 messages"
            ]
        );
        assert_eq!(digests(&node, ";"), []);
    }

    #[test]
    fn values_are_unwrapped_and_placeholders_are_filled() {
        assert_eq!(value("{ok, healthy}\n"), Some("healthy"));
        assert_eq!(value(r#"{ok, "2 of 3 nodes"}"#), Some("2 of 3 nodes"));
        assert_eq!(value("{error, {badmatch, 1}}"), None);
        assert!(healthy(3, false).contains("Met < 3"));
        assert!(healthy(3, true).contains("when true -> healthy"));
    }

    #[test]
    fn a_node_that_misses_others_is_told_from_one_that_does_not_serve() {
        let read = |state: &str| problem(Ok(state.to_owned())).map(|p| (p.is_split, p.why));
        assert_eq!(read("healthy"), None);
        let why = "the cluster is not whole: 2 of 3 nodes have joined it";
        assert_eq!(read("joined 2 of 3"), Some((true, why.to_owned())));
        assert!(matches!(read("partitioned [rabbit@n2]"), Some((true, _))));
        assert!(matches!(read("starting"), Some((false, _))));
        assert!(problem(Err("healthy".to_owned())).is_some());
    }
}
