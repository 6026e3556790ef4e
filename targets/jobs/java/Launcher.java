// Watches HDFS for new jobs, submits each job once, and records how the job ended. The launcher runs on the first node. It keeps
// all its state in HDFS, so a fault can safely kill it at any time.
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

  /** Returns the folder that has one subfolder for each job. */
  Folder jobs() {
    return new Folder(master, "/schism/jobs");
  }

  /** Returns the number of workers that the master knows to be alive. */
  abstract int workers() throws Exception;

  /** Submits a job, and returns the ID that the system gave it. */
  abstract String submit(Folder job) throws Exception;

  /** Returns the state of a job: RUNNING, SUCCEEDED or FAILED. */
  abstract String state(Folder job, String id) throws Exception;

  /** Tracks all jobs forever. Writes the number of live workers to the file `workers`, so that schism can tell if all are up. */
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

  /**
   * Takes the next step for a job. Returns whether the job has ended. The names of the files in the job's folder show its
   * progress. A job is ready for submission once its records are there, in the file `input` or `early` (see `Folder.source`).
   */
  private boolean advance(Folder job) throws Exception {
    List<String> marks = job.names();
    if (marks.contains(SUCCEEDED) || marks.contains(FAILED)) return true;
    Optional<String> id = marks.stream().filter(mark -> mark.startsWith("id-")).findAny();
    if (id.isPresent()) {
      String state = state(job, id.get().substring(3));
      if (!state.equals(RUNNING)) job.mark(state);
    } else if (marks.contains("submitting")) {
      // An earlier submission was interrupted, and may have reached the system. Submitting the job again could count records
      // twice, and the system would be blamed unfairly. So mark the job as failed.
      job.mark(FAILED);
    } else if (marks.contains("input") || marks.contains("early")) {
      job.mark("submitting");
      job.mark("id-" + submit(job));
    }
    return false;
  }
}
