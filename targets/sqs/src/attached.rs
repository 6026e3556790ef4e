//! Lets a run use an existing SQS server, which schism does not start or manage. The queues of a run are removed at the end of
//! the run.

use std::{collections::BTreeSet, sync::Arc};

use kit::{ConnectError, ExternalServers, Node};
use serde_json::json;

use crate::{
    connection::{Access, Link},
    errors::{SqsError, lacks_queue, of_probe},
    queues::Queues,
};

/// The version of the SQS API. It is reported instead of the version of the server, which SQS does not reveal.
const INTERFACE: &str = "2012-11-05";

/// An existing server, and the means to reach it.
pub(crate) struct RunningServers {
    pub(crate) access: Access,
    pub(crate) queues: Arc<Queues>,
}

/// Returns the URLs of the queues whose names begin with `space`.
pub(crate) async fn queues_of(link: &mut Link, space: &str) -> Result<BTreeSet<String>, SqsError> {
    let asked = json!({ "QueueNamePrefix": space });
    let answer = link.ask("ListQueues", &asked).await?;
    let urls = answer["QueueUrls"].as_array().into_iter().flatten();
    Ok(urls
        .filter_map(|url| url.as_str().map(str::to_owned))
        .collect())
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "sqs";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let mut link = self.access.open(node).await?;
        let listed = queues_of(&mut link, &self.queues.space).await;
        listed.map_err(|e| of_probe(&e))?;
        Ok(INTERFACE.to_owned())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let mut link = self.access.open(node).await?;
        // Remove both the queues that the server lists and those that this run remembers. Neither source is enough alone.
        // Amazon's list may lack a recently created queue, and the remembered queues are lost if the run was killed.
        let listed = queues_of(&mut link, &self.queues.space).await;
        let mut all = listed.map_err(|e| e.to_string())?;
        all.extend(self.queues.urls().values().cloned());
        for url in all {
            let removed = link.ask("DeleteQueue", &json!({ "QueueUrl": url })).await;
            match removed {
                Err(error) if lacks_queue(&error) => {}
                removed => drop(removed.map_err(|e| e.to_string())?),
            }
        }
        Ok(())
    }

    fn leftovers(&self) -> String {
        format!("the queues whose names begin with {}_", self.queues.space)
    }
}
