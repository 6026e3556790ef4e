# Tests SOFAJRaft, a Raft library for Java, through a small store. It needs a JDK 17, Maven and curl.
#   sudo schism hunt examples/adapters/jraft/jraft.yaml --lab 3 --budget 30m
adapter: jraft
port: 7000
ops:
  register:
    read:  { get: "/read/{space}-{key}", absent: { body: "^null$" } }
    write: { post: "/write/{space}-{key}/{value}" }
    cas:   { post: "/cas/{space}-{key}/{from}/{to}", mismatch: { body: "^false$" } }
  set-full:
    add:   { post: "/add/{space}-{key}/{value}" }
    read:  { get: "/list/{space}-{key}" }
outcomes: { fail: [refused, 503] }
promises: { set-full: linearizable }

options:
  reads:
    about: how a read is known to be current; ReadOnlySafe asks a majority, and ReadOnlyLeaseBased trusts the leader's clock
    default: ReadOnlySafe
    values: [ReadOnlySafe, ReadOnlyLeaseBased]
release:
  default: 1.4.1
  program: jraft-core-*.jar
  from:
    - maven: com.alipay.sofa:jraft-core
      with: |
        <project>
          <modelVersion>4.0.0</modelVersion><groupId>example</groupId><artifactId>store</artifactId><version>1</version>
          <dependencies>
            <dependency>
              <groupId>com.alipay.sofa</groupId><artifactId>jraft-core</artifactId><version>${release}</version>
              <exclusions><exclusion><groupId>org.apache.logging.log4j</groupId><artifactId>*</artifactId></exclusion></exclusions>
            </dependency>
            <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
          </dependencies>
        </project>
      # RocksDB would unpack its library at each start, and leave it behind at each kill.
      arrange: jar xf libs/rocksdbjni-*.jar librocksdbjni-linux64.so librocksdbjni-linux-aarch64.so
timers: { electionTimeoutMs: 1000 }
tiny:
  snapshotIntervalSecs: { value: 2, causes: snapshots }
  maxEntriesSize: { value: 4, causes: entries that come in several messages }

launch:                 # the nodes trust whoever reaches them, so use this only on test nodes
  files:
    Store.java: { copy: Store.java }
    simplelogger.properties:
      text: |
        org.slf4j.simpleLogger.showDateTime=true
        org.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX
        org.slf4j.simpleLogger.showThreadName=false
        org.slf4j.simpleLogger.showShortLogName=true
  setup: ['javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$release/libs/*" Store.java']
  command: >-
    sh -c 'exec java -cp ".:$release/libs/*" -Djava.library.path=$release "$@"' java
    -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Duser.home={home} -Dsun.net.httpserver.nodelay=true
    {% for name, value in settings | items %} -D{{ name }}={{ value }} {% endfor %}
    Store {data} {port} {address}:{peer} {all} {{ options.reads }}
  each: "{address}:{peer}"
  version: sh -c 'ls $release/libs | sed -n "s/^jraft-core-\(.*\).jar/\1/p"'
  healthy: curl -sS --fail-with-body http://{address}:{port}/read/probe

primary: { command: "curl -sf http://{address}:{port}/leads" }
move_leader: curl -sS --fail-with-body -X POST http://{address}:{port}/transfer/{{ to.address }}:{peer}
chores:
  snapshot:
    run: curl -sS --fail-with-body -X POST http://{address}:{port}/snapshot
    look: ls {data}/snapshot
digest: curl -sf http://{address}:{port}/digest
recovers_within: 20s
leads: ["FATAL ERROR", "Encountered an error"]
excuses:
  - covers: outage
    after: [disk]
    says: Encountered an error|STATE_ERROR
    why: a node stops working after an error of its storage, until it is restarted

safe:
  - nodes: [3, 5]
    options: { reads: [ReadOnlySafe] }
    progress: [majority]
