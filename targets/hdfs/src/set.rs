//! The set workload on HDFS, with a folder for each set, and a file for each element. An element is in the set if its file
//! exists and is complete.

use futures::{StreamExt as _, stream};
use kit::{CallError, Key, Set};

use crate::{
    HdfsClient,
    client::{foreign, path},
};

/// The number of files that a client reads at the same time.
const AT_ONCE: usize = 8;

fn folder(set: &Key) -> String {
    path(format_args!("sets/{set}"))
}

impl Set for HdfsClient {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        self.put(&folder(set), element, element.to_string()).await
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let folder = folder(set);
        let names = self.names(&folder).await?;
        let files = names.iter().map(|name| self.element(&folder, name));
        let files: Vec<_> = files.collect();
        let mut files = stream::iter(files).buffer_unordered(AT_ONCE);
        let mut elements = Vec::new();
        while let Some(element) = files.next().await {
            elements.extend(element?);
        }
        Ok(elements)
    }
}

impl HdfsClient {
    /// Returns the element in a file; `None` if the file does not exist or has lost its content.
    async fn element(&self, folder: &str, name: &str) -> Result<Option<i64>, CallError> {
        let path = format!("{folder}/{name}");
        match self.text(&path).await? {
            Some(text) if text == name => match text.parse() {
                Ok(element) => Ok(Some(element)),
                Err(_) => Err(foreign(&path, &text)),
            },
            Some(text) => Err(foreign(&path, &text)),
            None => Ok(None),
        }
    }
}
