// Counts records with MapReduce on YARN. The application master runs on a worker, so that faults hit it, too.
import java.io.IOException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.io.IntWritable;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.mapreduce.Job;
import org.apache.hadoop.mapreduce.Mapper;
import org.apache.hadoop.mapreduce.lib.input.NLineInputFormat;
import org.apache.hadoop.mapreduce.lib.output.FileOutputFormat;
import org.apache.hadoop.mapreduce.lib.output.NullOutputFormat;
import org.apache.hadoop.mapreduce.lib.reduce.IntSumReducer;
import org.apache.hadoop.yarn.api.records.ApplicationId;
import org.apache.hadoop.yarn.api.records.ApplicationReport;
import org.apache.hadoop.yarn.api.records.FinalApplicationStatus;
import org.apache.hadoop.yarn.api.records.NodeState;
import org.apache.hadoop.yarn.client.api.YarnClient;
import org.apache.hadoop.yarn.conf.YarnConfiguration;

/** A launcher that submits and watches jobs through the client libraries of MapReduce and YARN. */
public class OnMapReduce extends Launcher {
  /** The settings that tell a task where the folder of its job is. */
  private static final String NAMENODE = "schism.namenode", FOLDER = "schism.folder";

  private final YarnClient yarn = YarnClient.createYarnClient();

  OnMapReduce(String[] args) {
    super(args);
    yarn.init(new YarnConfiguration());
    yarn.start();
  }

  public static void main(String[] args) throws Exception {
    new OnMapReduce(args).run();
  }

  int workers() throws Exception {
    return yarn.getNodeReports(NodeState.RUNNING).size();
  }

  String submit(Folder folder) throws Exception {
    try (Job job = Job.getInstance(new YarnConfiguration(), "job-" + folder.name())) {
      job.setMapperClass(Count.class);
      job.setOutputKeyClass(Text.class);
      job.setOutputValueClass(IntWritable.class);
      job.setInputFormatClass(NLineInputFormat.class);
      NLineInputFormat.addInputPath(job, new Path(folder.uri(folder.source())));
      NLineInputFormat.setNumLinesPerSplit(job, (folder.input().size() + 1) / 2);
      job.getConfiguration().set(NAMENODE, master);
      job.getConfiguration().set(FOLDER, folder.path());
      if (variant.equals("direct")) {
        job.setNumReduceTasks(0);
        job.setOutputFormatClass(NullOutputFormat.class);
      } else {
        job.setReducerClass(IntSumReducer.class);
        job.setNumReduceTasks(2);
        FileOutputFormat.setOutputPath(job, new Path(folder.uri("output")));
      }
      job.submit();
      return job.getJobID().toString().replace("job_", "application_");
    }
  }

  String state(Folder job, String id) throws Exception {
    ApplicationReport report = yarn.getApplicationReport(ApplicationId.fromString(id));
    FinalApplicationStatus status = report.getFinalApplicationStatus();
    if (status == FinalApplicationStatus.UNDEFINED) return RUNNING;
    System.out.println("launcher: job " + job.name() + ": " + status + " " + report.getDiagnostics());
    return status == FinalApplicationStatus.SUCCEEDED ? SUCCEEDED : FAILED;
  }

  /**
   * The map task. It emits the count 1 for each of its records. The variant `direct` has no reducers, so there the task itself
   * writes a file to the output folder for each record.
   */
  public static class Count extends Mapper<Object, Text, Text, IntWritable> {
    protected void map(Object offset, Text record, Context task) throws IOException, InterruptedException {
      Folder job = new Folder(task.getConfiguration().get(NAMENODE), task.getConfiguration().get(FOLDER));
      job.work();
      if (task.getNumReduceTasks() == 0) job.count(record.toString());
      else task.write(record, new IntWritable(1));
    }
  }
}
