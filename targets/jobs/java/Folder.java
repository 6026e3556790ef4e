// Accesses the folder of a data-processing job in HDFS. The folder is shared by schism's clients, the launcher that submits the
// job, and the job's tasks. src/client.rs describes the files in the folder.
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.Serializable;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/** A folder that is reached over WebHDFS, because Storm's jars include no HDFS client. */
public record Folder(String namenode, String path) implements Serializable {
  private static final Pattern NAME = Pattern.compile("\"pathSuffix\":\"([^\"]*)\"");
  /** The time that a task spends on each record. This delay gives faults a chance to hit the task. */
  private static final Duration WORK = Duration.ofMillis(100);
  /** Whether this process has worked on a record. A static flag is enough, because each process serves only one job. */
  private static volatile boolean begun;

  Folder child(String name) {
    return new Folder(namenode, path + "/" + name);
  }

  String name() {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  /** Returns the address of a file in this folder, for Hadoop's own client. */
  String uri(String name) {
    return "hdfs://" + namenode + ":8020" + path + "/" + name;
  }

  /** Returns the names of the entries in this folder, or an empty list if the folder does not exist. */
  List<String> names() throws IOException {
    try {
      return NAME.matcher(ask("GET", "LISTSTATUS")).results().map(name -> name.group(1)).toList();
    } catch (FileNotFoundException absent) {
      return List.of();
    }
  }

  /** Returns the name of the file with the records: `early` for the job that starts before the run, otherwise `input`. */
  String source() throws IOException {
    return names().contains("early") ? "early" : "input";
  }

  List<String> input() throws IOException {
    return child(source()).ask("GET", "OPEN").lines().toList();
  }

  /** Creates an empty subfolder as a marker. The NameNode creates it atomically, and saves the change to disk before answering. */
  void mark(String name) throws IOException {
    String answer = child(name).ask("PUT", "MKDIRS");
    if (!answer.contains("true")) throw new IOException("HDFS did not create " + name + ": " + answer);
  }

  /**
   * Sleeps to simulate the work on one record. The first call in each process also marks the job as running, and waits until the
   * client has submitted the job by writing the file `input`. The wait is needed for the first job, which starts before the run.
   */
  void work() throws IOException {
    if (!begun) mark(Launcher.RUNNING);
    do {
      LockSupport.parkNanos(WORK.toNanos());
    } while (!begun && !names().contains("input"));
    begun = true;
  }

  /** Counts a record through a side effect, like an insert into a database. If a task is rerun, the record is counted again. */
  void count(String record) throws IOException {
    mark("output/" + record + "@" + UUID.randomUUID());
  }

  private String ask(String method, String op) throws IOException {
    return http(method, "http://" + namenode + ":9870/webhdfs/v1" + path + "?op=" + op, null);
  }

  /** Sends a request, with a JSON body unless `json` is null. */
  static String http(String method, String url, String json) throws IOException {
    HttpURLConnection request = (HttpURLConnection) URI.create(url).toURL().openConnection();
    request.setRequestMethod(method);
    request.setConnectTimeout(3_000);
    request.setReadTimeout(20_000);
    if (json != null) {
      byte[] body = json.getBytes(StandardCharsets.UTF_8);
      request.setDoOutput(true);
      // Declare the length of the body in advance. This keeps Java from sending the request again after an error.
      request.setFixedLengthStreamingMode(body.length);
      request.setRequestProperty("Content-Type", "application/json");
      request.getOutputStream().write(body);
    }
    try (InputStream answer = request.getInputStream()) {
      return new String(answer.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
