import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.SYNC;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.JRaftUtils;
import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.RaftGroupService;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;

/**
 * Registers and sets on SOFAJRaft, served over HTTP. A node forwards writes to the leader, and answers reads itself, after readIndex.
 *
 * <p>Usage: Store DATA HTTP-PORT OWN-ADDRESS:PORT ALL-MEMBERS READ-ONLY-OPTION
 */
final class Store extends StateMachineAdapter {
  private static final String FILE = "values";
  /** The key for the number of changes. No client's key has a slash. */
  private static final String CHANGES = "/changes";

  private final Map<String, String> values = new TreeMap<>();

  /** A client that waits for its answer. */
  private record Caller(HttpExchange exchange) implements Closure {
    void answer(int code, String text) {
      try (exchange) {
        byte[] body = (text + "\n").getBytes(UTF_8);
        exchange.sendResponseHeaders(code, body.length);
        exchange.getResponseBody().write(body);
      } catch (IOException e) {
        // The client has hung up.
      }
    }

    void forward(PeerId leader) {
      String url = "http://%s:%d%s?forwarded".formatted(leader.getIp(), exchange.getLocalAddress().getPort(), exchange.getRequestURI());
      int failure = 503;
      try {
        var request = (HttpURLConnection) URI.create(url).toURL().openConnection();
        request.setDoOutput(true);
        // Otherwise Java sends the request again if its connection breaks.
        request.setFixedLengthStreamingMode(0);
        request.setConnectTimeout(1000);
        request.setReadTimeout(5000);
        request.connect();
        failure = 500;
        request.getOutputStream().close();
        int code = request.getResponseCode();
        try (var body = code == 200 ? request.getInputStream() : request.getErrorStream()) {
          String text = new String(body.readAllBytes(), UTF_8);
          answer(text.endsWith("\n") ? code : failure, text.strip());
        }
      } catch (IOException e) {
        answer(failure, e.toString());
      }
    }

    /** An error says nothing about a write: the next leader may still commit it. */
    @Override
    public void run(Status status) {
      answer(status.isOk() ? 200 : 500, status.toString());
    }
  }

  @Override
  public void onApply(Iterator entries) {
    for (; entries.hasNext(); entries.next()) {
      boolean changed = change(UTF_8.decode(entries.getData().duplicate()).toString().split("/"));
      if (entries.done() instanceof Caller caller) {
        caller.answer(200, String.valueOf(changed));
      }
    }
  }

  private synchronized boolean change(String[] words) {
    values.put(CHANGES, String.valueOf(Long.parseLong(values.getOrDefault(CHANGES, "0")) + 1));
    if (words[0].equals("cas")) {
      return values.replace(words[1], words[2], words[3]);
    }
    values.merge(words[1], words[2], (old, value) -> words[0].equals("add") ? old + "," + value : value);
    return true;
  }

  private synchronized String read(String[] words) {
    return words[0].equals("list") ? "[" + values.getOrDefault(words[1], "") + "]" : values.getOrDefault(words[1], "null");
  }

  private synchronized String digest() {
    return values.getOrDefault(CHANGES, "0") + " " + Integer.toHexString(values.toString().hashCode());
  }

  @Override
  public synchronized void onSnapshotSave(SnapshotWriter writer, Closure done) {
    var lines = values.entrySet().stream().map(it -> it.getKey() + " " + it.getValue()).toList();
    try {
      Files.write(Path.of(writer.getPath(), FILE), lines, CREATE_NEW, SYNC);
      writer.addFile(FILE);
      done.run(Status.OK());
    } catch (IOException e) {
      done.run(new Status(RaftError.EIO, "%s", e));
    }
  }

  @Override
  public synchronized boolean onSnapshotLoad(SnapshotReader reader) {
    try {
      var lines = Files.readAllLines(Path.of(reader.getPath(), FILE));
      values.clear();
      lines.forEach(line -> values.put(line.split(" ")[0], line.split(" ")[1]));
      return true;
    } catch (IOException e) {
      e.printStackTrace();
      return false;
    }
  }

  private void serve(Node node, HttpExchange exchange) {
    var caller = new Caller(exchange);
    String path = exchange.getRequestURI().getRawPath().substring(1);
    String[] words = path.split("/");
    switch (words[0] + "/" + (words.length - 1)) {
      case "leads/0" -> caller.answer(node.isLeader(false) ? 200 : 503, "");
      case "digest/0" -> caller.answer(200, digest());
      case "snapshot/0" -> node.snapshot(caller);
      case "transfer/1" -> caller.run(node.transferLeadershipTo(JRaftUtils.getPeerId(words[1])));
      case "read/1", "list/1" -> node.readIndex(new byte[0], new ReadIndexClosure() {
        @Override
        public void run(Status status, long index, byte[] context) {
          caller.answer(status.isOk() ? 200 : 503, status.isOk() ? read(words) : status.toString());
        }
      });
      case "write/2", "add/2", "cas/3" -> {
        PeerId leader = node.getLeaderId();
        if (node.isLeader(false)) {
          node.apply(new Task(ByteBuffer.wrap(path.getBytes(UTF_8)), caller));
        } else if (leader == null || exchange.getRequestURI().getQuery() != null) {
          caller.answer(503, "not the leader");
        } else {
          caller.forward(leader);
        }
      }
      default -> caller.answer(400, "no such call");
    }
  }

  private void start(String[] args) throws IOException {
    var options = new NodeOptions();
    options.setFsm(this);
    options.setLogUri(args[0] + "/log");
    options.setRaftMetaUri(args[0] + "/meta");
    options.setSnapshotUri(args[0] + "/snapshot");
    options.setInitialConf(JRaftUtils.getConfiguration(args[3]));
    options.setElectionTimeoutMs(Integer.getInteger("electionTimeoutMs", options.getElectionTimeoutMs()));
    options.setSnapshotIntervalSecs(Integer.getInteger("snapshotIntervalSecs", options.getSnapshotIntervalSecs()));
    var raft = options.getRaftOptions();
    raft.setMaxEntriesSize(Integer.getInteger("maxEntriesSize", raft.getMaxEntriesSize()));
    raft.setReadOnlyOptions(ReadOnlyOption.valueOf(args[4]));
    raft.setSyncMeta(true);
    var own = JRaftUtils.getPeerId(args[2]);
    Node node = new RaftGroupService("store", own, options).start();
    var server = HttpServer.create(new InetSocketAddress(own.getIp(), Integer.parseInt(args[1])), 256);
    server.createContext("/", exchange -> serve(node, exchange));
    server.setExecutor(Executors.newCachedThreadPool());
    server.start();
  }

  public static void main(String[] args) {
    try {
      new Store().start(args);
    } catch (IOException | RuntimeException e) {
      e.printStackTrace();
      // The library's threads would keep a server alive that has not started.
      System.exit(1);
    }
  }
}
