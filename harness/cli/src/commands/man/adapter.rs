//! The manual page `adapter.yaml(5)`: the format of an adapter's file, and the protocol of adapter programs.

use clap_mangen::roff::{Roff, bold, roman};

use super::adapter_keys::sections;

/// The title, the text and the example of each section.
const PARTS: [(&str, &str, &str); 12] = [
    (
        "OVER HTTP",
        "Each operation becomes one request. schism replaces {key}, {value}, {from} and {to}, and escapes them in paths. In json, a \
         string that consists of a single placeholder stays a number. value is a JSONPath (RFC 9535) to an integer, to a string \
         that contains one, or to null, which means absent; without value, the whole answer is the number. absent lists the statuses \
         that mean that the key does not exist, and mismatch lists the statuses for a cas that found another value. headers may contain ${env:NAME} for secrets. cas is optional.",
        "adapter: mydb\nport: 7000\nops:\n  read:  { get: \"/kv/{key}\", value: \"$.value\", absent: 404 }\n  write: { put: \
         \"/kv/{key}\", json: { value: \"{value}\" } }\n  cas:   { post: \"/kv/{key}/cas\", json: { from: \"{from}\", to: \
         \"{to}\" }, mismatch: 409 }",
    ),
    (
        "OTHER WORKLOADS OVER HTTP",
        "ops may contain the functions of every workload that schism list workloads shows; they determine which workloads \
         are served. If two workloads have functions with the same names, such as a set and a counter, put the functions \
         under the names of their workloads, as below. The placeholders are {key} and {value}; for a transfer {from}, {to} \
         and {amount}; and everywhere {space}, a name that no other run uses. prepare is called once before all other \
         operations, and its placeholders are the workload's settings; if it has \"each: accounts\", it is called once for every number \
         from 0 to accounts - 1, and {each} is that number. value may match several places, such as $.items[*].id, and is then a list. mismatch means that an \
         operation was refused; for prepare, it means that the work was already done.",
        "ops:\n  bank:\n    prepare:  { put: \"/{space}/{each}\", each: accounts, json: { balance: \"{balance}\" }, mismatch: 409 }\n    read:     \
         { get: \"/{space}\", value: \"$.accounts\" }     # {\"0\": 100, \"1\": 100}\n    transfer: { post: \"/{space}\", json: { from: \
         \"{from}\", to: \"{to}\", amount: \"{amount}\" }, mismatch: 409 }\n  counter:\n    add:  { post: \"/{space}/sum\", json: \"{value}\" \
         }\n    read: { get: \"/{space}/sum\", value: \"$.sum\" }",
    ),
    (
        "TRANSACTIONS OF SEVERAL REQUESTS",
        "Under list-append, rw-register or bank, transaction builds each operation from begin, a request for each step, and commit. keep \
         takes values from an answer for the later requests. Any error before the commit is fail. The answer to the commit follows outcomes.",
        "ops:\n  list-append:\n    transaction:\n      begin:  { post: /txns, keep: { id: $.id } }\n      read:   \
         { get: \"/txns/{id}/{space}/{key}\", value: $.value, absent: 404 }\n      append: { post: \"/txns/{id}/{space}/{key}\", json: \"{value}\" }\n      commit: \
         { post: \"/txns/{id}\", mismatch: 409 }\n      abort:  { delete: \"/txns/{id}\" }",
    ),
    (
        "OUTCOMES",
        "Each operation ends as ok; as fail, if it certainly did not take effect and never will; or as info, if it may have taken \
         effect. A single status, such as 202, has priority over its class, such as 2xx, and your lists have priority over the defaults, which are \
         shown here. Anything that is not listed is info. A read without a result is fail, which is always safe. \
         timeout: 2s sets a time limit for requests; without it, the run's op_timeout ends an operation as info.",
        "outcomes:\n  ok: 2xx\n  fail: [refused, 400, 401, 403, 405]\n  info: [timeout, reset, 202, 429, 5xx]",
    ),
    (
        "WITH A BUILT-IN CLIENT",
        "Instead of ops, client names the protocol that the server speaks: postgres, mysql, redis, kafka, mongodb, etcd, nats or \
         zookeeper. As a map, it takes name, user, password, the options of that target, and inherit, which may list the original's \
         documented behaviour and expected failures. port, promises and recovers_within default to the original's.",
        "adapter: mydb\nclient: { name: postgres, user: admin, isolation: repeatable-read, inherit: [caveats] }",
    ),
    (
        "A LIBRARY",
        "If stdio has the placeholder {data}, and the file has no port, the program opens that folder itself. In a lab, it runs on the \
         node, and launch needs no command. With exclusive, all clients share one instance of the program.",
        "adapter: mylib\nstdio: python3 mylib.py {data}\nexclusive: true",
    ),
    (
        "THROUGH A PROGRAM",
        "Instead of ops, stdio names a program. schism starts it in the folder of the file, once for each client. The program reads lines of \
         JSON from standard input and writes its answers to standard output, and nothing else. Its standard error is kept in the \
         run's folder adapter/, next to copies of this file and of the program, without anything that looks like a secret; schism \
         run -v shows the standard error live. Unknown fields in a line are not an error. If an operation misses its deadline, or if the program \
         exits, the operation is info, and schism restarts the program. Unless run.concurrency is set, there are at most 24 clients, or one for each \
         node. If an operation went to another node than addr, its answer may say so in the field node, with a name or an entry of nodes.",
        "adapter: mydb\nport: 7000\nstdio: python3 adapter.py\n\n\
         schism sends  {\"hello\":{\"v\":1,\"node\":\"n1\",\"addr\":\"10.0.0.1:7000\",\"nodes\":[\"10.0.0.1:7000\"],\"deadline_ms\":5000}}\n\
         program says  {\"ready\":{\"v\":1,\"ops\":[\"read\",\"write\",\"cas\"]}}\n\
         schism sends  {\"id\":1,\"op\":\"write\",\"key\":17,\"value\":93,\"deadline_ms\":5000}\n\
         program says  {\"id\":1,\"ok\":null}\n\
         schism sends  {\"id\":2,\"op\":\"read\",\"key\":17,\"deadline_ms\":5000}\n\
         program says  {\"id\":2,\"ok\":93}             null: the key is absent\n\
         schism sends  {\"id\":3,\"op\":\"cas\",\"key\":17,\"from\":1,\"to\":2,\"deadline_ms\":5000}\n\
         program says  {\"id\":3,\"fail\":\"mismatch\"}   or \"info\": \"connection reset\"\n\
         schism sends  {\"id\":4,\"op\":\"any-other\",\"deadline_ms\":5000}\n\
         program says  {\"id\":4,\"fail\":\"unsupported\"}",
    ),
    (
        "OTHER WORKLOADS THROUGH A PROGRAM",
        "A program that answers with version 2 lists workloads as its ops. The first line from schism has the fields \
         workload and space. workload is null if schism only asks which workloads are served. space is a name that no other run \
         uses; use it for a table, a prefix or a file. prepare comes \
         before all other operations, one or more times, with the workload's settings; it must preserve existing data. Operations and \
         results have the same format as in history.jsonl. An operation has the fields f and value, and also key if there are several \
         objects. schism new --workload NAME \
         creates such a program.",
        "schism sends  {\"hello\":{\"v\":1,\"versions\":[1,2],\"workload\":\"bank\",\"space\":\"s4f2a91c07b3e\",\"addr\":\"10.0.0.1:7000\",…}}\n\
         program says  {\"ready\":{\"v\":2,\"ops\":[\"bank\",\"list-append\"]}}\n\
         schism sends  {\"id\":1,\"f\":\"prepare\",\"value\":{\"accounts\":8,\"balance\":100,\"transfer\":5},\"deadline_ms\":10000}\n\
         program says  {\"id\":1,\"ok\":null}       or {\"lacks\":[\"cas\"]}: functions that the program does not support\n\
         schism sends  {\"id\":2,\"f\":\"transfer\",\"value\":{\"from\":0,\"to\":1,\"amount\":5},\"deadline_ms\":5000}\n\
         program says  {\"id\":2,\"ok\":null}       or \"fail\": \"no money\"\n\
         schism sends  {\"id\":3,\"f\":\"read\",\"deadline_ms\":5000}\n\
         program says  {\"id\":3,\"ok\":{\"0\":95,\"1\":105}}\n\n\
         bank          read → {\"0\":95,\"1\":105}   transfer {\"from\":0,\"to\":1,\"amount\":5}\n\
         list-append   txn [[\"append\",1,7],[\"r\",1,null]] → [[\"append\",1,7],[\"r\",1,[7]]]\n\
         rw-register   txn [[\"w\",1,7],[\"r\",1,null]] → [[\"w\",1,7],[\"r\",1,7]]\n\
         register      read → 93 or null   write 93   cas [93,94]\n\
         set-full      add 7   read → [7]\n\
         counter       add 2   read → 2\n\
         unique-ids    generate → 17 or \"n1-17\"\n\
         queue         enqueue 7   dequeue → 7 or null   drain → [7]",
    ),
    (
        "STARTING NODES",
        "With launch, schism starts the database on the nodes of a lab or of cluster.nodes, as root, and can kill, pause and \
         otherwise disturb it. Afterwards schism removes the data in /var/lib/schism-NAME. The placeholders are {node}, the node's \
         name; {address} and {port}, where it serves; {peer}, the next port, for traffic between the nodes; {data}, a directory for \
         its data; {all} and {others}, lists of all nodes and of the other nodes, separated by commas, with each node in the format \
         given by launch.each. The command does not run in a shell. primary says how to find the leader, so that faults can \
         target it. Without launch, or without a cluster, schism only calls the nodes at --at HOST:PORT, with previously unused \
         keys, and injects no faults.",
        "primary: { get: /status, when: \"$.role == 'leader'\" }\nlaunch:\n  command: mydb --id {node} --listen {address}:{port} --data {data} --peers {others}\n  each: \
         \"{node}=http://{address}:{peer}\"     # usually {address}:{port}\n  version: mydb --version",
    ),
    (
        "CORRUPT VALUES",
        "A stored value that no client could have written fails the run with corrupt-value. By default, this is a successful answer \
         of the expected form that has a text or a fraction in place of a number. An error status and an answer of another form fail \
         only the operation. A successful answer that cannot be parsed fails the run with malformed-answer, unless a fault may explain it. In a request, corrupt lists the statuses with which the database reports \
         a damaged value. unreadable says what a successful answer without a readable value means: auto (the default), corrupt, or \
         strange, which never fails the run. A program replies {\"id\":2,\"corrupt\":\"4x2\"} for such a value, and info for any \
         other response that it cannot read.",
        "ops:\n  read:  { get: \"/kv/{key}\", value: \"$.value\", absent: 404, corrupt: 422, unreadable: corrupt }\n  write: { put: \
         \"/kv/{key}\", json: { value: \"{value}\" } }",
    ),
    (
        "THE HEALTH OF NODES",
        "recovers_within is the time that a node may need to serve again after all faults have ended. leads lists regular \
         expressions for log lines that suggest a bug. excuses lists failures that are part of the design: covers is exit, outage or \
         divergence; the optional after lists kinds of fault; the optional says is a regular expression for one of the node's last log \
         lines. digest is a command that prints POSITION DIGEST, or one line NAME POSITION DIGEST for each part of the data. Nodes \
         at the same position must have the same digest, or the run fails with diverged. A node is left out if the command fails or \
         prints nothing. The placeholders are {node}, {address}, {port}, {peer} and {data}. With launch, the command runs as root on \
         each node. Otherwise, it runs on this machine in the folder of the file, and is skipped if it uses {data}.",
        "recovers_within: 30s\nleads: [\"checksum mismatch\"]\nexcuses:\n  - covers: exit\n    after: [partition, pause]\n    says: \
         lost the lease\n    why: a leader ends when it loses its lease\ndigest: mydb digest --at {address}:{port}",
    ),
    (
        "TESTING AN ADAPTER",
        "schism adapter try shows one operation: the request, the answer, the outcome, and the rule that decided the outcome. schism adapter test \
         runs twelve checks for a register, and six for every other workload that is served. The most important check drops the \
         answers to operations that the node carried out, and then checks whether the adapter reports fail for any of them. Reporting fail for \
         an operation that took effect makes a correct database look broken.",
        "schism adapter try ./mydb.http.yaml read key=1\nschism adapter test ./mydb.http.yaml\nschism run ./mydb.http.yaml --lab 5 \
         --faults partition,kill",
    ),
];

/// Returns the manual page.
pub(super) fn page() -> String {
    let mut roff = Roff::new();
    let version = format!("schism {}", env!("CARGO_PKG_VERSION"));
    roff.control("TH", ["adapter.yaml", "5", "", &version, ""]);
    roff.control("SH", ["NAME"]);
    roff.text([roman("adapter.yaml - how schism calls your own database")]);
    for (title, about, example) in PARTS {
        roff.control("SH", [title]);
        roff.text([roman(about)]);
        roff.control("PP", []);
        roff.control("nf", []);
        for line in example.lines() {
            roff.text([roman(line)]);
        }
        roff.control("fi", []);
    }
    roff.control("SH", ["ALL KEYS"]);
    for (title, keys) in sections() {
        roff.control("SS", [title]);
        roff.text([roman(keys.about.replace('`', ""))]);
        for (key, about) in keys.all {
            roff.control("TP", []);
            roff.text([bold(key)]);
            roff.text([roman(about.replace('`', ""))]);
        }
    }
    roff.control("SH", ["SEE ALSO"]);
    roff.text([roman("schism-adapter(1), schism-run(1), schism.yaml(5)")]);
    roff.render()
}

#[cfg(test)]
mod tests {
    use adapter::AdapterFile;

    use super::*;

    /// Tests that the examples on the page are valid adapters.
    #[test]
    fn its_examples_are_adapters() {
        let [
            (.., ops),
            (.., others),
            (.., transaction),
            (.., outcomes),
            (.., client),
            (.., library),
            (.., stdio),
            _,
            (.., launch),
            (.., corrupt),
            (.., health),
            _,
        ] = PARTS;
        let program = stdio
            .split("\n\n")
            .next()
            .expect("the example begins with the adapter file");
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.yaml");
        for text in [
            client.to_owned(),
            library.to_owned(),
            format!("{ops}\n{outcomes}\n{launch}\n"),
            format!("adapter: mydb\nport: 7000\n{others}\n"),
            format!("adapter: mydb\nport: 7000\n{transaction}\n"),
            format!("{program}\n{launch}\n{health}\n"),
            format!("adapter: mydb\nport: 7000\n{corrupt}\n"),
        ] {
            std::fs::write(&file, &text).unwrap();
            assert!(AdapterFile::is_meant_by(&file), "{text}");
            AdapterFile::read(&file).unwrap_or_else(|e| panic!("{e}\n{text}"));
        }
    }
}
