import java.io.OutputStream;
import java.io.PrintStream;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.BrokerIdNotRegisteredException;

/**
 * Does an operator's task with Kafka's own admin client. Kafka's tools would start Java once for each step of a task.
 *
 * <p>Arguments: the task, the servers to ask, the ID of the broker that the task is about, the replication factor, and the task's own.
 */
public final class Operator {
    /** The prefix of the topics that clients use. */
    private static final String USED = "schism-";
    /** The prefix of the topics that only chores use. */
    private static final String SCRATCH = "scratch-";
    private static final String METADATA = "metadata.version";

    private static Admin admin;
    private static int broker;
    private static int factor;

    public static void main(String[] args) {
        PrintStream errors = System.err;
        // The client would warn that it has no library for logging.
        System.setErr(new PrintStream(OutputStream.nullOutputStream()));
        broker = Integer.parseInt(args[2]);
        factor = Integer.parseInt(args[3]);
        try {
            admin = Admin.create(Map.of(
                "bootstrap.servers", args[1], "request.timeout.ms", "3000", "default.api.timeout.ms", "10000",
                "socket.connection.setup.timeout.ms", "1000", "enable.metrics.push", "false"));
            run(args[0], List.of(args).subList(4, args.length));
        } catch (Exception e) {
            errors.println(e instanceof ExecutionException ? e.getCause() : e);
            System.exit(1);
        }
        System.exit(0);
    }

    private static void run(String task, List<String> args) throws Exception {
        switch (task) {
            case "leads": System.out.println(leads() ? "leads" : "follows"); break;
            case "lead": lead(); break;
            case "names": for (int id : brokers()) System.out.println(args.get(id - 1)); break;
            case "leave": leave(args.get(0)); break;
            case "return": comeBack(); break;
            case "change-topics": changeTopics(); break;
            case "replace-topic": replaceTopic(); break;
            case "finalize": finalizeUpgrade(); break;
            default: throw new IllegalArgumentException(task);
        }
    }

    /** Returns whether the broker leads more of the clients' partitions than any other. */
    private static boolean leads() throws Exception {
        Map<Integer, Integer> led = new HashMap<>();
        for (TopicPartitionInfo partition : partitions(USED).values()) {
            if (partition.leader() != null) led.merge(partition.leader().id(), 1, Integer::sum);
        }
        Integer own = led.remove(broker);
        return own != null && led.values().stream().allMatch(other -> other < own);
    }

    /** Makes the broker the preferred replica of the clients' partitions, and holds an election. */
    private static void lead() throws Exception {
        insist("the broker does not lead", 15, () -> {
            reassign(USED, replicas -> chosen(List.of(broker), replicas));
            admin.electLeaders(ElectionType.PREFERRED, partitions(USED).keySet()).partitions().get();
            return leads();
        });
    }

    /** Moves all replicas off the broker, stops it with a shell command, and unregisters it. */
    private static void leave(String stop) throws Exception {
        insist("the broker still has replicas", 15, () -> {
            List<Integer> spare = brokers();
            spare.remove((Integer) broker);
            return !reassign("", replicas -> {
                List<Integer> others = new ArrayList<>(replicas);
                return others.remove((Integer) broker) ? chosen(others, spare) : replicas;
            });
        });
        if (new ProcessBuilder("sh", "-c", stop).inheritIO().start().waitFor() != 0) {
            throw new IllegalStateException("the broker did not stop");
        }
        insist("the broker is still registered", 15, () -> {
            try {
                admin.unregisterBroker(broker).all().get();
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof BrokerIdNotRegisteredException)) throw e;
            }
            return !brokers().contains(broker);
        });
    }

    /** Waits until the broker has registered, and gives it a replica of each partition that lacks one. */
    private static void comeBack() throws Exception {
        insist("the broker has not returned", 70,
            () -> brokers().contains(broker)
                && !reassign("", replicas -> replicas.size() < factor ? chosen(replicas, List.of(broker)) : replicas));
    }

    /** Gives the clients' topics a new, short time after which their logs roll. */
    private static void changeTopics() throws Exception {
        ConfigEntry roll = new ConfigEntry("segment.ms", String.valueOf(1000 + new Random().nextInt(9000)));
        Map<ConfigResource, Collection<AlterConfigOp>> changes = new HashMap<>();
        for (String topic : topics(USED)) {
            changes.put(new ConfigResource(ConfigResource.Type.TOPIC, topic), List.of(new AlterConfigOp(roll, AlterConfigOp.OpType.SET)));
        }
        tell("incrementalAlterConfigs: set segment.ms=" + roll.value() + " on " + changes.keySet());
        admin.incrementalAlterConfigs(changes).all().get();
    }

    /** Creates a topic with a replica on the broker, and deletes those that this task made before. */
    private static void replaceTopic() throws Exception {
        List<String> old = topics(SCRATCH + broker + "-");
        String name = SCRATCH + broker + "-" + Long.toHexString(new Random().nextLong());
        tell("createTopics: " + name + "; deleteTopics: " + old);
        admin.createTopics(List.of(new NewTopic(name, Map.of(0, chosen(List.of(broker), brokers()))))).all().get();
        admin.deleteTopics(old).all().get();
    }

    /** Raises the version of the metadata to the newest that the servers have. */
    private static void finalizeUpgrade() throws Exception {
        short newest = admin.describeFeatures().featureMetadata().get().supportedFeatures().get(METADATA).maxVersion();
        FeatureUpdate update = new FeatureUpdate(newest, FeatureUpdate.UpgradeType.UPGRADE);
        tell("updateFeatures: " + METADATA + "=" + newest);
        admin.updateFeatures(Map.of(METADATA, update), new UpdateFeaturesOptions()).all().get();
    }

    /** Records a request of a chore with the fault. */
    private static void tell(String request) {
        System.out.println(System.getenv("schism_tells") + request);
    }

    /** Returns as many brokers as a partition needs, and prefers those in the first list. */
    private static List<Integer> chosen(List<Integer> first, List<Integer> then) {
        Set<Integer> all = new LinkedHashSet<>(first);
        all.addAll(then);
        return all.stream().limit(factor).collect(Collectors.toList());
    }

    /** Asks for other replicas of the partitions of some topics. Returns false if all have the wanted replicas already. */
    private static boolean reassign(String prefix, UnaryOperator<List<Integer>> wanted) throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> changes = new HashMap<>();
        partitions(prefix).forEach((name, partition) -> {
            List<Integer> now = ids(partition.replicas()), then = wanted.apply(now);
            if (!then.equals(now)) changes.put(name, Optional.of(new NewPartitionReassignment(then)));
        });
        if (!changes.isEmpty()) admin.alterPartitionReassignments(changes).all().get();
        return !changes.isEmpty();
    }

    private static List<Integer> brokers() throws Exception {
        return ids(admin.describeCluster().nodes().get());
    }

    private static List<Integer> ids(Collection<Node> nodes) {
        return nodes.stream().map(Node::id).collect(Collectors.toCollection(ArrayList::new));
    }

    private static List<String> topics(String prefix) throws Exception {
        Set<String> all = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        return all.stream().filter(topic -> topic.startsWith(prefix)).collect(Collectors.toList());
    }

    private static Map<TopicPartition, TopicPartitionInfo> partitions(String prefix) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> all = new HashMap<>();
        for (TopicDescription topic : admin.describeTopics(topics(prefix)).allTopicNames().get().values()) {
            for (TopicPartitionInfo partition : topic.partitions()) {
                all.put(new TopicPartition(topic.name(), partition.partition()), partition);
            }
        }
        return all;
    }

    /** Repeats a step until it returns true. A request that fails is tried again. */
    private static void insist(String failure, int seconds, Callable<Boolean> step) throws Exception {
        long end = System.nanoTime() + seconds * 1_000_000_000L;
        String why = "";
        do {
            try {
                if (step.call()) return;
            } catch (ExecutionException e) {
                why = ": " + e.getCause();
            }
            Thread.sleep(300);
        } while (System.nanoTime() - end < 0);
        throw new IllegalStateException(failure + why);
    }
}
