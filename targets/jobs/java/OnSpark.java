// Counts records with Spark. The job's driver runs on a worker node, so that faults also hit the driver.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileReader;
import java.io.IOException;
import java.io.Reader;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileContext;
import org.apache.hadoop.fs.Path;
import org.apache.spark.api.java.JavaRDD;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;

/** A launcher that submits jobs through the REST interface of the Spark master. */
public class OnSpark extends Launcher {
  private static final ObjectMapper JSON = new ObjectMapper();

  OnSpark(String[] args) {
    super(args);
  }

  public static void main(String[] args) throws Exception {
    new OnSpark(args).run();
  }

  private JsonNode ask(String method, String portAndPath, String json) throws IOException {
    return JSON.readTree(Folder.http(method, "http://" + master + portAndPath, json));
  }

  int workers() throws IOException {
    JsonNode cluster = ask("GET", ":8080/json/", null);
    return cluster.path("status").asText().equals("ALIVE") ? cluster.path("aliveworkers").asInt() : 0;
  }

  String submit(Folder job) throws IOException {
    Properties settings = new Properties();
    try (Reader file = new FileReader("spark-defaults.conf")) {
      settings.load(file);
    }
    settings.put("spark.app.name", "job-" + job.name());
    settings.put("spark.jars", "local:" + JAR);
    Map<String, Object> request = Map.of(
        "action", "CreateSubmissionRequest",
        "clientSparkVersion", "",
        "appResource", "file:" + JAR,
        "mainClass", Driver.class.getName(),
        "appArgs", List.of(master, job.path(), variant),
        "environmentVariables", Map.of(),
        "sparkProperties", settings);
    JsonNode answer = ask("POST", ":6066/v1/submissions/create", JSON.writeValueAsString(request));
    if (!answer.path("success").asBoolean()) throw new IOException("Spark refused the job: " + answer);
    return answer.path("submissionId").asText();
  }

  /**
   * Returns the state of the job, based on its `done` mark and the master's list of active drivers. `id`, the ID that `submit`
   * returned for the driver, is ignored, because a driver that restarts elsewhere gets a new ID.
   */
  String state(Folder job, String id) throws IOException {
    JsonNode cluster = ask("GET", ":8080/json/", null);
    if (job.names().contains("done")) return SUCCEEDED;
    return cluster.path("status").asText().equals("ALIVE") && cluster.path("activedrivers").isEmpty() ? FAILED : RUNNING;
  }

  /** The program of the job. It marks the job as done after Spark has finished processing the records. */
  public static class Driver {
    public static void main(String[] args) throws Exception {
      Folder job = new Folder(args[0], args[1]);
      try (JavaSparkContext spark = new JavaSparkContext()) {
        JavaRDD<String> records = spark.textFile(job.uri(job.source()), 2).map(record -> {
          job.work();
          return record;
        });
        JavaRDD<String> counts = records.mapToPair(record -> new Tuple2<>(record, 1))
            .reduceByKey(Integer::sum, 2)
            .map(count -> count._1 + "\t" + count._2);
        if (args[2].equals("direct")) {
          records.foreach(job::count);
        } else {
          // A driver that is cut off may still run beside its successor. So each driver writes to its own folder, and the first
          // to rename its folder to `output` wins.
          Path own = new Path(job.uri("attempt-" + UUID.randomUUID()));
          counts.saveAsTextFile(own.toString());
          try {
            FileContext.getFileContext(own.toUri(), spark.hadoopConfiguration()).rename(own, new Path(job.uri("output")));
          } catch (FileAlreadyExistsException late) {
            System.out.println("another driver has published the output");
          }
        }
        job.mark("done");
      }
    }
  }
}
