// Watches HDFS for new jobs, submits each of them once, and marks how it ended. It runs on the first node, and keeps all that it
// knows in HDFS, so faults may kill it at any time.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The part of a launcher that is the same for every system. */
abstract class Launcher {
  static final String RUNNING = "running", SUCCEEDED = "succeeded", FAILED = "failed";
  /** The jar with the job. It has this path on every node. */
  static final String JAR = Path.of("job.jar").toAbsolutePath().toString();

  /** The address of the first node. */
  final String master;
  /** The variant of the job, such as `committed`. */
  final String variant;

  Launcher(String[] args) {
    master = args[0];
    variant = args[1];
  }

  /** Returns the folder with the folders of all jobs. */
  Folder jobs() {
    return new Folder(master, "/schism/jobs");
  }

  /** Returns the number of workers that the master knows to be alive. */
  abstract int workers() throws Exception;

  /** Submits a job, and returns the ID that the system gave it. */
  abstract String submit(Folder job) throws Exception;

  /** Returns the state of a job: RUNNING, SUCCEEDED or FAILED. */
  abstract String state(Folder job, String id) throws Exception;

  /** Follows all jobs forever. The file `workers` tells schism whether the cluster is complete. */
  void run() throws InterruptedException {
    Set<String> ended = new HashSet<>();
    for (; ; Thread.sleep(500)) {
      try {
        int workers = workers();
        Files.writeString(Path.of("workers"), workers + "\n");
        for (String name : jobs().names()) {
          if (workers > 0 && !ended.contains(name) && advance(jobs().child(name))) ended.add(name);
        }
      } catch (Exception e) {
        System.out.println("launcher: " + e);
      }
    }
  }

  /** Takes the next step for a job. Returns whether the job has ended. */
  private boolean advance(Folder job) throws Exception {
    List<String> marks = job.names();
    if (marks.contains(SUCCEEDED) || marks.contains(FAILED)) return true;
    Optional<String> id = marks.stream().filter(mark -> mark.startsWith("id-")).findAny();
    if (id.isPresent()) {
      String state = state(job, id.get().substring(3));
      if (!state.equals(RUNNING)) job.mark(state);
    } else if (marks.contains("submitting")) {
      // An earlier submission was interrupted, and may have reached the system. A second one could count records twice, which
      // would not be the system's fault.
      job.mark(FAILED);
    } else if (marks.contains("input") || marks.contains("early")) {
      job.mark("submitting");
      job.mark("id-" + submit(job));
    }
    return false;
  }
}
