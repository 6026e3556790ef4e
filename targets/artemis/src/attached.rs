//! Attaches a run to Artemis brokers that schism did not start. The queues that the run creates are removed when it ends.

use std::sync::Arc;

use kit::{ConnectError, ExternalServers, Node};

use crate::{
    connection::Access,
    management::{BROKER, Management},
};

/// A handle to brokers that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The common prefix of the run's queue names.
    pub(crate) space: String,
}

/// Returns the names in the JSON array `listed` that start with `beginning`. Splitting at the quotes is enough, because the names
/// of a run's queues contain no character that JSON escapes.
fn names<'a>(listed: &'a str, beginning: &str) -> impl Iterator<Item = &'a str> {
    listed
        .split('"')
        .filter(move |name| name.starts_with(beginning))
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "artemis";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let mut link = self.access.open_active(node).await?;
        let mut management = Management::open(&mut link).await?;
        let version = management.attribute(BROKER, "version").await?;
        Ok(version.trim_matches('"').to_owned())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let mut link = self.access.open_active(node).await?;
        let mut management = Management::open(&mut link).await?;
        let listed = management.call(BROKER, "getQueueNames", "[]").await?;
        for name in names(&listed, &format!("{}_", self.space)) {
            let which = format!("[\"{name}\", true, true]");
            management.call(BROKER, "destroyQueue", &which).await?;
        }
        Ok(())
    }

    fn leftovers(&self) -> String {
        format!("each queue that begins with {}_", self.space)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_queues_of_the_run_are_removed() {
        let listed = r#"["schism_17_0","DLQ","schism_1_0","schism_1_12"]"#;
        let own: Vec<&str> = names(listed, "schism_1_").collect();
        assert_eq!(own, ["schism_1_0", "schism_1_12"]);
    }
}
