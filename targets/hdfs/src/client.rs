//! A client of HDFS. To change a file, the client writes a new file under a temporary name, and then renames it. So readers see
//! either the whole change or none of it. The calls of each workload are in a separate module.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use kit::{AsClient, CallError, Certainty, Key, Session};

use crate::{
    errors::{before_change, of_change},
    web::{Content, Web, WebError},
};

/// The folder with everything that clients write.
const SPACE: &str = "/schism";

/// The settings with which clients are opened.
#[derive(Debug, Clone)]
pub struct Clients {
    pub(crate) web: Web,
    /// The number of new files that the clients have written so far. This count is the temporary name of the next file.
    files: Arc<AtomicU64>,
}

/// A client of HDFS, for one workload.
#[derive(Debug)]
pub struct HdfsClient {
    pub(crate) web: Web,
    files: Arc<AtomicU64>,
    /// The folders that are known to exist.
    folders: BTreeSet<String>,
    /// For each folder with numbered files, the number that the client tries first for its next file. Another client may already
    /// have taken that number.
    pub(crate) free: BTreeMap<String, i64>,
    /// The logs that the client reads.
    pub(crate) logs: Vec<Key>,
    /// The offset of the next message to read, for each log that the client has ever read.
    pub(crate) next: BTreeMap<Key, i64>,
}

impl Clients {
    pub(crate) fn new(web: Web) -> Self {
        Self {
            web,
            files: Arc::default(),
        }
    }

    /// Opens a client, and checks that the NameNode answers.
    pub async fn open(self) -> Result<AsClient<HdfsClient>, String> {
        let mut client = HdfsClient {
            web: self.web,
            files: self.files,
            folders: BTreeSet::new(),
            free: BTreeMap::new(),
            logs: Vec::new(),
            next: BTreeMap::new(),
        };
        let ready = client.ensure(&path("new")).await;
        ready.map_err(|e| e.to_string())?;
        Ok(AsClient(client))
    }
}

impl Session for HdfsClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}

impl HdfsClient {
    /// Creates a folder, unless the client knows that it exists.
    pub(crate) async fn ensure(&mut self, folder: &str) -> Result<(), WebError> {
        if !self.folders.contains(folder) {
            self.web.make_folder(folder).await?;
            self.folders.insert(folder.to_owned());
        }
        Ok(())
    }

    /// Returns the names in a folder, or an empty list if the folder does not exist.
    pub async fn names(&self, folder: &str) -> Result<Vec<String>, CallError> {
        self.web.names(folder).await.map_err(|e| before_change(&e))
    }

    /// Returns the text of a file; `None` if the file does not exist, or if its content is lost.
    pub async fn text(&self, path: &str) -> Result<Option<String>, CallError> {
        Ok(
            match self.web.read(path).await.map_err(|e| before_change(&e))? {
                Content::Text(text) => Some(text),
                Content::Absent | Content::Lost => None,
            },
        )
    }

    /// Writes a new file under a temporary name, and returns its path.
    pub(crate) async fn write_new(&self, text: String) -> Result<String, WebError> {
        let number = self.files.fetch_add(1, Ordering::Relaxed);
        let path = path(format_args!("new/{number}"));
        self.web.create(&path, text).await?;
        Ok(path)
    }

    /// Atomically creates the file `name` in `folder`, with the content `text`. Replaces any existing file of that name.
    pub async fn put(
        &mut self,
        folder: &str,
        name: impl Display,
        text: String,
    ) -> Result<(), CallError> {
        let made = self.ensure(folder).await;
        made.map_err(|e| before_change(&e))?;
        let new = self.write_new(text).await;
        let new = new.map_err(|e| before_change(&e))?;
        let path = format!("{folder}/{name}");
        let renamed = self.web.rename(&new, &path, true).await;
        renamed.map_err(|e| of_change(&e))
    }
}

/// Returns the path of a file or folder of the run.
pub(crate) fn path(name: impl Display) -> String {
    format!("{SPACE}/{name}")
}

/// Creates the error for a file whose text was not written by any client.
pub(crate) fn foreign(path: &str, text: &str) -> CallError {
    let text: String = text.chars().take(100).collect();
    CallError::corrupt(format!("the file {path} contains {text:?}"))
}
