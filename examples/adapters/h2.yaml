# H2 (Debian's libh2-java) speaks PostgreSQL's protocol, but only a part of its SQL. It documents that a kill may lose the last commits.
#   sudo schism adapter test examples/adapters/h2.yaml --lab 1
adapter: h2
client: { name: postgres, user: sa, password: only-in-the-lab, database: db }
workload: set-full
launch:
  command: java -cp /usr/share/java/h2.jar org.h2.tools.Server -pg -pgAllowOthers -pgPort {port} -baseDir {data} -ifNotExists
