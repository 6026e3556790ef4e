// Runs jobs that count records on Apache Storm. Each job is a topology (Storm's term for a graph of tasks). The topology is
// removed when Storm has acknowledged all records.
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.generated.KillOptions;
import org.apache.storm.generated.TopologySummary;
import org.apache.storm.spout.SpoutOutputCollector;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.BasicOutputCollector;
import org.apache.storm.topology.FailedException;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseBasicBolt;
import org.apache.storm.topology.base.BaseRichSpout;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.tuple.Values;
import org.apache.storm.utils.NimbusClient;
import org.apache.storm.utils.Utils;

/** A launcher that submits jobs to Nimbus, Storm's master daemon. */
public class OnStorm extends Launcher {
  private final Map<String, Object> settings = Utils.readStormConfig();

  OnStorm(String[] args) {
    super(args);
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("storm.jar", JAR);
    new OnStorm(args).run();
  }

  int workers() throws Exception {
    try (NimbusClient nimbus = new NimbusClient(settings, master)) {
      return nimbus.getClient().getClusterInfo().get_supervisors_size();
    }
  }

  String submit(Folder job) throws Exception {
    removeTopologies();
    TopologyBuilder topology = new TopologyBuilder();
    topology.setSpout("records", new Records(job));
    topology.setBolt("count", new Count(job), 2).fieldsGrouping("records", new Fields("record"));
    Config own = new Config();
    own.setNumWorkers(2);
    own.setNumAckers(variant.equals("acked") ? 1 : 0);
    StormSubmitter.submitTopology("job-" + job.name(), own, topology.createTopology());
    return job.name();
  }

  /** Returns the state of a job. The state is never FAILED, because Storm keeps restarting the workers of a topology. */
  String state(Folder job, String id) throws Exception {
    if (!job.names().contains("done")) return RUNNING;
    removeTopologies();
    return SUCCEEDED;
  }

  /** Removes the topologies of all jobs that are marked as done or failed, so that their workers become free. */
  private void removeTopologies() throws Exception {
    KillOptions now = new KillOptions();
    now.set_wait_secs(0);
    try (NimbusClient nimbus = new NimbusClient(settings, master)) {
      for (TopologySummary topology : nimbus.getClient().getTopologySummaries()) {
        var marks = jobs().child(topology.get_name().substring("job-".length())).names();
        boolean over = marks.contains("done") || marks.contains(FAILED);
        if (over && topology.get_status().equals("ACTIVE")) nimbus.getClient().killTopologyWithOpts(topology.get_name(), now);
      }
    }
  }

  /** The source of the records. It resends a record that Storm reports as failed. After a restart, it resends all records. */
  public static class Records extends BaseRichSpout {
    private final Folder job;
    private final Queue<Object> unsent = new ArrayDeque<>();
    private Set<Object> unacknowledged;
    private SpoutOutputCollector out;
    /**
     * Milliseconds to wait after sending the last record, before the job is marked as done. The wait is needed only without
     * ackers, the Storm tasks that track whether each record was processed. Without them, Storm acknowledges a record as soon as
     * it is sent, possibly before it is counted.
     */
    private long grace;
    private long lastSent;

    Records(Folder job) {
      this.job = job;
    }

    public void open(Map<String, Object> settings, TopologyContext context, SpoutOutputCollector out) {
      this.out = out;
      grace = ((Number) settings.get(Config.TOPOLOGY_ACKER_EXECUTORS)).intValue() == 0 ? 10_000 : 0;
    }

    public void nextTuple() {
      try {
        job.work();
        if (unacknowledged == null) {
          unsent.addAll(job.input());
          unacknowledged = new HashSet<>(unsent);
        }
        long now = System.nanoTime() / 1_000_000;
        Object record = unsent.poll();
        if (record != null) {
          out.emit(new Values(record), record);
          lastSent = now;
        } else if (unacknowledged.isEmpty() && now - lastSent >= grace) {
          job.mark("done");
        }
      } catch (IOException e) {
        out.reportError(e);
      }
    }

    public void ack(Object record) {
      unacknowledged.remove(record);
    }

    public void fail(Object record) {
      unsent.add(record);
    }

    public void declareOutputFields(OutputFieldsDeclarer fields) {
      fields.declare(new Fields("record"));
    }
  }

  /** The task that counts records. Storm acknowledges a record after it was counted. */
  public static class Count extends BaseBasicBolt {
    private final Folder job;

    Count(Folder job) {
      this.job = job;
    }

    public void execute(Tuple record, BasicOutputCollector out) {
      try {
        job.count(record.getString(0));
      } catch (IOException e) {
        throw new FailedException(e);
      }
    }

    public void declareOutputFields(OutputFieldsDeclarer fields) {}
  }
}
