//! The Erlang expressions for an operator's tasks. They call what `rabbitmqctl` and `rabbitmq-queues` call. The value of a task is
//! `done` once its result can be seen. Otherwise, the task is repeated.

/// The definitions that precede each expression, after those of `Subject`, the node that the task is about, and `Names`, which maps
/// nodes to schism's names for them. Versions before 3.12 have only the functions of Mnesia for their members.
///
/// A replica hands over before it is removed. Otherwise, the next change would be sent to the removed leader, and wait in vain.
/// Clients can read a stream only at a node that is a member of the stream coordinator. `Resize` makes the coordinator compare its
/// members with the cluster's now, and not at its next tick.
pub(super) const DEFINITIONS: &str = r#"
Queues = fun () ->
  [Q || Q <- rabbit_amqqueue:list(), lists:member(amqqueue:get_type(Q), [rabbit_quorum_queue, rabbit_stream_queue])]
end,
IsStream = fun (Q) -> amqqueue:get_type(Q) =:= rabbit_stream_queue end,
Name = fun (Q) -> element(4, amqqueue:get_name(Q)) end,
Holders = fun (Q) -> maps:get(nodes, amqqueue:get_type_state(Q)) end,
Copied = fun () -> [Q || Q <- Queues(), lists:member(Subject, Holders(Q))] end,
Led = fun (Q) -> case amqqueue:get_pid(Q) of {_, At} -> At =:= Subject; Pid -> is_pid(Pid) andalso node(Pid) =:= Subject end end,
Members = fun () -> try rabbit_nodes:list_members() catch error:undef -> rabbit_mnesia:cluster_nodes(all) end end,
Unless = fun ([], _) -> done; (_, Why) -> lists:flatten(io_lib:format("~0P", [Why, 20])) end,
Drop = fun () ->
  Said = [case IsStream(Q) of
    true -> rabbit_stream_queue:delete_replica(<<"/">>, Name(Q), Subject);
    false -> rabbit_quorum_queue:delete_member(<<"/">>, Name(Q), Subject)
  end || Q <- Copied()],
  Unless(Copied(), {keeps_replicas, Said})
end,
Shrink = fun () ->
  Heir = fun (Q) -> Rest = Holders(Q) -- [Subject], lists:nth(rand:uniform(length(Rest)), Rest) end,
  case [rabbit_quorum_queue:transfer_leadership(Q, Heir(Q)) || Q <- Copied(), not IsStream(Q), Led(Q)] of
    [] -> Drop();
    Moved -> Unless(Moved, {still_leads, Moved})
  end
end,
Missing = fun () -> Has = [Name(Q) || Q <- Copied()], [Q || Q <- Queues(), not lists:member(Name(Q), Has)] end,
Resize = fun () ->
  [catch ra:cast_aux_command({rabbit_stream_coordinator, At}, maybe_resize_coordinator_cluster) || At <- Members()]
end,
Replica = fun (Q) ->
  case IsStream(Q) of
    true -> catch rabbit_stream_coordinator:local_pid(maps:get(name, amqqueue:get_type_state(Q)));
    false -> {ok, whereis(element(1, amqqueue:get_pid(Q)))}
  end
end,
Grow = fun () ->
  Resize(),
  Said = [rabbit_quorum_queue:grow(Subject, <<".*">>, <<".*">>, all)
    | [rabbit_stream_queue:add_replica(<<"/">>, Name(Q), Subject) || Q <- Missing(), IsStream(Q)]],
  Runs = fun ({ok, Process}) -> is_pid(Process); (_) -> false end,
  Unless(Missing() ++ [Q || Q <- Copied(), not Runs(Replica(Q))], {lacks_replicas, Said})
end,
"#;

/// Takes all replicas away from the subject.
pub(super) const SHRINK: &str = "Shrink().";

/// Like [`SHRINK`], but only if two other replicas remain, and for one subject at a time.
pub(super) const SHRINK_SPARE: &str = r#"
global:trans({schism_shrink, self()}, fun () ->
  case [Q || Q <- Copied(), length(Holders(Q)) < 3] of [] -> Shrink(); _ -> too_few_replicas end
end).
"#;

/// Gives the subject a replica of each queue and stream, once it serves in a cluster. It runs on the subject.
pub(super) const GROW: &str = r#"
case rabbit:is_running() andalso length(Members()) > 1 of true -> Grow(); false -> not_in_a_cluster end.
"#;

/// Removes the subject, which is down, from the cluster.
pub(super) const FORGET: &str = r#"
done = Shrink(),
Answer = lists:member(Subject, Members()) andalso
  try rabbit_db_cluster:forget_member(Subject, false) catch error:undef -> rabbit_mnesia:forget_cluster_node(Subject, false) end,
catch rabbit_stream_coordinator:forget_node(Subject),
Resize(),
[_ | _] = Left = Members(),
Unless([Member || Member <- Left, Member =:= Subject], {still_a_member, Answer}).
"#;

/// Returns the names of the members, separated by spaces.
pub(super) const MEMBERS: &str = r#"
true = rabbit:is_running(),
lists:flatten(lists:join(" ", [maps:get(Member, Names, "?") || Member <- Members()])).
"#;

/// Makes the subject the leader of each queue and stream of which it has a replica.
pub(super) const LEAD: &str = r#"
Others = [Q || Q <- Copied(), not Led(Q)],
case Copied() of
  [] -> has_no_replicas;
  _ -> Unless(Others, {led_elsewhere, [(amqqueue:get_type(Q)):transfer_leadership(Q, Subject) || Q <- Others]})
end.
"#;

/// Returns `leads` if [`LEAD`] is done.
pub(super) const LEADS: &str = r#"
case Copied() =/= [] andalso lists:all(Led, Copied()) of true -> leads; false -> follows end.
"#;

/// Makes the subject itself repeat [`GROW`] for five minutes, so that it gets its replicas back after another fault has ended.
pub(super) const KEEP_GROWING: &str = r#"
Again = fun Loop(Tries) -> (catch Grow()) =:= done orelse Tries =:= 0 orelse begin timer:sleep(2000), Loop(Tries - 1) end end,
spawn(fun () -> Again(150) end).
"#;

/// Identifies the processes of the subject's replicas.
pub(super) const REPLICAS: &str = "erlang:phash2(lists:map(Replica, Copied())).";

/// Begins a new write-ahead log for the quorum queues. The old one is then moved into their segments.
pub(super) const ROLL_LOG: &str = "rabbit_quorum_queue:wal_force_roll_over(node()), done.";

/// Returns the names of the write-ahead logs.
pub(super) const LOGS: &str = r#"
lists:flatten(lists:join(" ", filelib:wildcard("*/quorum/*/*.wal", os:getenv("RABBITMQ_MNESIA_BASE")))).
"#;

/// Reconfigures all queues and streams, with a new size limit that no run can reach. It is an operator policy, which applies beside
/// the policy for mirrors.
pub(super) const CHANGE_POLICY: &str = r#"
Limit = integer_to_binary(1000000000000 + rand:uniform(1000000000)),
ok = rabbit_policy:parse_set_op(<<"/">>, <<"limit">>, <<".*">>, <<"{\"max-length-bytes\":", Limit/binary, "}">>,
  <<"0">>, <<"queues">>, <<"schism">>),
done.
"#;

/// Identifies the operator policies.
pub(super) const POLICIES: &str = "erlang:phash2(rabbit_policy:list_op()).";

/// Enables the stable feature flags that all nodes support. Nodes cannot go back to an older release afterwards.
pub(super) const ENABLE_FEATURES: &str = r#"
Said = [{Flag, rabbit_feature_flags:enable(Flag)} || Flag <- maps:keys(rabbit_feature_flags:list(disabled, stable))],
Failed = [One || {_, Result} = One <- Said, Result =/= ok, Result =/= {error, unsupported}],
Unless(Failed, Failed).
"#;

/// Returns the number of enabled feature flags.
pub(super) const FEATURES: &str = "maps:size(rabbit_feature_flags:list(enabled)).";
