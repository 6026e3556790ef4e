#!/bin/sh
# Repeats the bug with pika, the client of RabbitMQ's tutorials (Debian's python3-pika). Run it as root, in an empty folder, with RabbitMQ's
# `sbin` and Erlang on the PATH. The argument is the number of seconds between the last confirm and the kill:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh 0
set -eu
ip link set lo up
export HOME="$PWD" RABBITMQ_MNESIA_BASE="$PWD/data" RABBITMQ_LOG_BASE="$PWD/log" RABBITMQ_ENABLED_PLUGINS_FILE="$PWD/plugins"
export RABBITMQ_NODENAME=r@localhost
start() {
  rm -rf log
  rabbitmq-server >out 2>&1 &
  until grep -qs 'Server startup complete' log/r@localhost.log; do kill -0 $! && sleep 0.2; done
}
client() { timeout 20 /usr/bin/python3 -uc "import os, pika, time; c = pika.BlockingConnection().channel(); c.confirm_delivery(); $1"; }
start

client "c.queue_declare('q', durable=True, arguments={'x-queue-type': 'quorum'})
for n in range(5): c.basic_publish('', 'q', str(n), pika.BasicProperties(delivery_mode=2), mandatory=True)
print('5 messages are confirmed')
time.sleep($1)
os.kill($(cat data/r@localhost.pid), 9)"
wait

start
grep -o 'Starting member as a new one.*' log/r@localhost.log || true
sleep 15
client "print('first message:', c.basic_get('q')[2])" || echo 'no message within 20 s'
timeout 20 rabbitmq-queues -q quorum_status q
