//! Erlang expressions that check and configure running nodes. `erl_call` sends an expression to a node, and prints the result
//! within milliseconds. `rabbitmqctl` could do the same, but needs seconds to start.

/// An expression that returns `healthy`, or a text that says why the node is not healthy. `{size}` is the number of nodes that
/// must be running in the cluster. `{apart}` says whether nodes may stay separated after a partition.
const HEALTHY: &str = r#"
Listens = [L || L <- rabbit_networking:node_listeners(node()), element(3, L) =:= amqp] =/= [],
Met = length(rabbit_mnesia:cluster_nodes(running)),
case {rabbit:is_running() andalso Listens, rabbit_node_monitor:partitions()} of
  {false, _} -> "it is not accepting clients yet";
  {true, [_ | _]} when {apart} -> healthy;
  {true, [_ | _] = Lost} -> lists:flatten(io_lib:format("it is still partitioned from ~p", [Lost]));
  {true, []} when Met < {size} -> lists:flatten(io_lib:format("~b of {size} nodes have joined the cluster", [Met]));
  {true, []} -> healthy
end.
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

/// Returns the value in an answer of `erl_call`, which has the form `{ok, value}`.
pub(crate) fn value(answer: &str) -> Option<&str> {
    let value = answer.trim().strip_prefix("{ok,")?.strip_suffix('}')?;
    Some(value.trim().trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_unwrapped_and_placeholders_are_filled() {
        assert_eq!(value("{ok, healthy}\n"), Some("healthy"));
        assert_eq!(value(r#"{ok, "2 of 3 nodes"}"#), Some("2 of 3 nodes"));
        assert_eq!(value("{error, {badmatch, 1}}"), None);
        assert!(healthy(3, false).contains("Met < 3"));
        assert!(healthy(3, true).contains("when true -> healthy"));
    }
}
