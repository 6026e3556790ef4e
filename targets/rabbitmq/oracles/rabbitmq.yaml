nodes: 1
run: [rabbitmq, --workload, queue]
needs: [rabbitmq-server, erl_call]
install: |
  apt-get install -y -qq --no-install-recommends rabbitmq-server
garbage: |
  echo 'rabbit_basic:publish(rabbit_misc:r(<<"/">>, exchange, <<>>), <<"schism.queue.0">>, [], <<"4x2">>).' |
    HOME=/var/lib/schism-rabbitmq timeout 5 erl_call -address 127.0.0.1:25672 -e
removals:
  queue:
    run: [rabbitmq, --workload, queue, --set, workloads.queue.keys=1, --set, run.settle=5s]
    finding: no-recovery
    script: |
      echo '{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"schism.queue.0">>)), rabbit_amqqueue:delete(Q, false, false, <<"test">>).' |
        HOME=/var/lib/schism-rabbitmq timeout 20 erl_call -address 127.0.0.1:25672 -e
