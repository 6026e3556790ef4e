//! Creates `elasticmq.conf`, the configuration of ElasticMQ (a server that implements the API of Amazon SQS).

use control::Node;

use crate::{Storage, system::PORT};

/// Returns the configuration of the server on a node. The server keeps its files in the directory `data`.
pub(crate) fn text(node: &Node, storage: Storage, data: &str) -> String {
    // If neither `messages-storage` nor `queues-storage` is enabled, the server forgets its queues when it ends. `queues-storage`
    // saves the queues, but not their messages.
    let kept = match storage {
        Storage::Disk => messages(data, ";WRITE_DELAY=0"),
        // 500 ms is the default write delay of H2, the database in which ElasticMQ stores messages. The URL must still state
        // the delay, because ElasticMQ 2 would otherwise set it to 0.
        Storage::Later => messages(data, ";WRITE_DELAY=500"),
        Storage::Memory => {
            format!("queues-storage {{ enabled = true, path = \"{data}/queues.conf\" }}\n")
        }
    };
    let address = &node.address;
    format!(
        "include classpath(\"application.conf\")\n\
         node-address {{ protocol = http, host = \"{address}\", port = {PORT}, context-path = \"\" }}\n\
         rest-sqs {{ enabled = true, bind-port = {PORT}, bind-hostname = \"0.0.0.0\", sqs-limits = strict }}\n\
         rest-stats {{ enabled = false }}\n\
         {kept}"
    )
}

fn messages(data: &str, settings: &str) -> String {
    format!("messages-storage {{ enabled = true, uri = \"jdbc:h2:{data}/messages{settings}\" }}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_stored_on_disk_unless_storage_is_memory() {
        let text = |storage| text(&Node::new("n1", "10.77.0.1"), storage, "/data");
        assert!(text(Storage::Disk).contains("\"jdbc:h2:/data/messages;WRITE_DELAY=0\""));
        assert!(text(Storage::Later).contains("WRITE_DELAY=500"));
        let memory = text(Storage::Memory);
        assert!(!memory.contains("messages-storage") && memory.contains("/data/queues.conf"));
        assert!(memory.contains("host = \"10.77.0.1\", port = 9324"));
    }
}
