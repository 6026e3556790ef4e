//! The settings of a run against SQS or ElasticMQ: those of the queues, of their consumers, and of the server.

use serde::{Deserialize, Serialize};

/// The longest visibility timeout that SQS accepts, in seconds.
const LONGEST: u32 = 12 * 60 * 60;

/// The settings of a run against SQS or ElasticMQ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Whether queues are FIFO queues, which keep the order of messages.
    pub fifo: bool,
    /// The number of seconds after which a message that was received but not deleted is delivered again.
    pub visibility: u32,
    /// When consumers delete a message.
    pub acknowledge: Acknowledge,
    /// Where ElasticMQ keeps messages.
    pub storage: Storage,
    /// A directory on each node, with the jars of another version of ElasticMQ. The jars may also be in the subdirectory `libs`. If
    /// the setting is empty, Maven downloads the jars.
    pub binaries: String,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            fifo: false,
            visibility: 2,
            acknowledge: Acknowledge::default(),
            storage: Storage::default(),
            binaries: String::new(),
        }
    }
}

impl Options {
    /// Checks the settings. Returns an error that says what is wrong.
    pub(crate) fn check(&self) -> Result<(), String> {
        match self.visibility {
            // With 0, a message would be given to several consumers at once.
            0 => Err("visibility: must be at least 1 second".to_owned()),
            1..=LONGEST => Ok(()),
            _ => Err(format!("visibility: SQS accepts at most {LONGEST} seconds")),
        }
    }
}

/// When a consumer deletes a message: after it has handled the message, or before.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Acknowledge {
    /// A consumer handles a message, and then deletes it. If the deletion fails, the message is delivered again.
    #[default]
    After,
    /// A consumer handles a message only once the server has confirmed the deletion. If the confirmation is lost, nobody handles
    /// the message.
    Before,
}

/// Where ElasticMQ keeps messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Storage {
    /// In a file. The server writes each message to the file before it answers the sender.
    #[default]
    Disk,
    /// In a file, but the H2 database writes each message up to half a second after the server has answered the sender. This is
    /// what ElasticMQ 1 does if message storage is enabled without further settings.
    Later,
    /// In memory only. This is the default of ElasticMQ.
    Memory,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_visibility_timeout_must_be_between_one_second_and_the_sqs_maximum() {
        let visibility = |visibility| Options {
            visibility,
            ..Options::default()
        };
        assert_eq!(Options::default().check(), Ok(()));
        assert_eq!(visibility(LONGEST).check(), Ok(()));
        assert!(visibility(0).check().is_err());
        assert!(visibility(LONGEST + 1).check().is_err());
    }
}
