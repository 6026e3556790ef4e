# A nightly test of RabbitMQ. Mirrored queues lose messages when the cluster is partitioned and then recovers with `autoheal`.
# Quorum queues keep their messages.
#   sudo schism run examples/nightly/rabbitmq.yaml
target: rabbitmq
cluster: { lab: 3 }
run: { time: 40s }
cases:
  - &cut
    name: mirrored-autoheal
    workload: queue
    target: { queues: mirrored, partition_handling: autoheal }
    schedule:
      script:
        - { at: 3s, inject: partition@leader, for: 25s }
    published: https://aphyr.com/posts/315-call-me-maybe-rabbitmq
  - name: quorum-queues
    <<: *cut
    target: { queues: quorum, partition_handling: pause-minority }
    published: null
