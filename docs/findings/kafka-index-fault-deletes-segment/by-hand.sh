#!/bin/sh
# Repeats the bug with Kafka's own Java client and a disk that is full for a moment. Run it as root, in an empty folder, with a JDK.
# The arguments are the folder of the jars and the filesystem:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh /opt/kafka/libs ext4
#
# If the broker writes a checkpoint in that moment, as it does every 5 s, it stops as it should. Then try again.
set -eu
jars=$1
start() {
  java -Dorg.apache.logging.log4j.level=INFO -cp "$jars/*" kafka.Kafka server.properties >"$1.log" 2>&1 &
  server=$!
  until grep -qs 'Kafka Server started' "$1.log"; do kill -0 "$server" && sleep 0.2; done
}
ip link set lo up
truncate -s 600M disk.img
"mkfs.$2" -q disk.img
mkdir disk
mount -o loop disk.img disk
fallocate -l "$(($(df --output=avail -B1 disk | tail -n 1) - 4000000))" disk/other-files
printf '%s\n' process.roles=broker,controller node.id=1 controller.quorum.voters=1@127.0.0.1:9093 \
  listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093 controller.listener.names=CONTROLLER \
  "log.dirs=$PWD/disk/data" "metadata.log.dir=$PWD/metadata" >server.properties
java -cp "$jars/*" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties >format.log 2>&1

cat >Client.java <<'END'
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class Client {
    static final Map<String, Object> CONFIG = Map.of("bootstrap.servers", "127.0.0.1:9092");
    static final TopicPartition LOG = new TopicPartition("t", 0);

    static Future<RecordMetadata> send(Producer<String, String> producer, String key, int bytes) {
        return producer.send(new ProducerRecord<>("t", 0, key, "x".repeat(bytes)));
    }

    static void write() throws Exception {
        try (var producer = new KafkaProducer<>(CONFIG, new StringSerializer(), new StringSerializer())) {
            // The next batch gets the first entry of the index, since more than 4,096 bytes come before it.
            for (int i = 0; i < 5; i++) send(producer, "before", 900).get();
            System.out.println("acknowledged: 5 before");
            new ProcessBuilder("sh", "-c", "cat /dev/zero >disk/fill; dd if=/dev/zero of=disk/rest bs=512").start().waitFor();
            try {
                send(producer, "refused", 10).get();
            } catch (ExecutionException e) {
                System.out.println("while the disk is full: " + e.getCause().getClass().getSimpleName());
            }
            new ProcessBuilder("rm", "disk/fill", "disk/rest").start().waitFor();
        }
        int acknowledged = 0;
        for (int i = 0; i < 20; i++) {
            try (var producer = new KafkaProducer<>(CONFIG, new StringSerializer(), new StringSerializer())) {
                send(producer, "after", 900).get();
                acknowledged++;
            } catch (ExecutionException e) {
                // The count shows it.
            }
        }
        System.out.println("acknowledged: " + acknowledged + " of 20 after");
    }

    public static void main(String[] args) throws Exception {
        if (args.length > 0) write();
        try (var consumer = new KafkaConsumer<>(CONFIG, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(LOG));
            consumer.seekToBeginning(List.of(LOG));
            long end = consumer.endOffsets(List.of(LOG)).get(LOG);
            var read = new TreeMap<String, Integer>();
            for (int i = 0; i < 20 && consumer.position(LOG) < end; i++)
                consumer.poll(Duration.ofSeconds(1)).forEach(it -> read.merge(it.key(), 1, Integer::sum));
            System.out.println("read " + read + "; the log ends at " + end);
        }
    }
}
END

start first
java -cp "$jars/*" Client.java write
grep -a -m 1 -A 3 'Error processing append' first.log || true
kill -9 "$server"
wait "$server" || true
start second
grep -a 'Deleting the corrupt segment' second.log || true
java -cp "$jars/*" Client.java
