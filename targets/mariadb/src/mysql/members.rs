//! Checks whether a MySQL server plays its part, and attaches a replica to its primary.

use control::Password;
use mysql_async::{Conn, Error, prelude::Queryable as _};

use crate::errors::{NOT_UNDERSTOOD, words};

/// The user as which replicas log in. Without replicas, the commits that clients have abandoned keep their connections, until the
/// clients' user has all that it may have.
pub(super) const REPLICA: &str = "schism_replica";

/// Opens the channel to the primary. The values are the options of `CHANGE REPLICATION SOURCE` beside the login.
pub(super) async fn change_source(
    connection: &mut Conn,
    (user, password): (&str, &Password),
    more: &str,
) -> Result<(), String> {
    let password = password.reveal();
    let change = format!(
        "CHANGE REPLICATION SOURCE TO SOURCE_USER = '{user}', SOURCE_PASSWORD = '{password}'{more}"
    );
    let changed = in_any_version(connection, &change).await;
    // The server quotes a statement that it does not understand.
    changed.map_err(|why| why.replace(password, "…"))
}

/// Runs a statement about replication. Versions before 8.0.23 know it by other words.
async fn in_any_version(connection: &mut Conn, statement: &str) -> Result<(), String> {
    let done = match connection.query_drop(statement).await {
        Err(Error::Server(refusal)) if refusal.code == NOT_UNDERSTOOD => {
            let older = statement.replace("REPLICATION SOURCE", "MASTER");
            let older = older
                .replace("SOURCE_", "MASTER_")
                .replace("REPLICA", "SLAVE");
            connection.query_drop(older).await
        }
        done => done,
    };
    done.map_err(|e| words(&e))
}

/// Makes a server a replica of the one at `primary`, unless it is one already. A replica resumes by itself after a restart.
pub(super) async fn follow(
    connection: &mut Conn,
    primary: &str,
    password: &Password,
) -> Result<(), String> {
    let channels =
        "SELECT channel_name FROM performance_schema.replication_connection_configuration";
    let channels: Vec<String> = connection.query(channels).await.map_err(|e| words(&e))?;
    if !channels.is_empty() {
        return Ok(());
    }
    let more = format!(
        ", SOURCE_HOST = '{primary}', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_CONNECT_RETRY = 1, \
         SOURCE_RETRY_COUNT = 1000000"
    );
    change_source(connection, (REPLICA, password), &more).await?;
    in_any_version(connection, "START REPLICA").await
}

/// Checks that a server has applied the transactions `commits`, and that its replication has not stopped at an error.
pub(super) async fn has_applied(connection: &mut Conn, commits: &str) -> Result<(), String> {
    let ask = format!(
        "SELECT GTID_SUBTRACT('{commits}', @@global.gtid_executed), \
         (SELECT MAX(last_error_message) FROM performance_schema.replication_applier_status_by_worker), \
         (SELECT MAX(last_error_message) FROM performance_schema.replication_connection_status WHERE service_state != 'ON')"
    );
    let told = connection.query_first(ask).await.map_err(|e| words(&e))?;
    let (lacking, applier, receiver): (String, Option<String>, Option<String>) =
        told.unwrap_or_default();
    let error = [applier, receiver]
        .into_iter()
        .flatten()
        .find(|e| !e.is_empty());
    match (lacking.as_str(), error) {
        ("", _) => Ok(()),
        (_, Some(error)) => Err(format!("its replication has failed: {error}")),
        (_, None) => Err(format!("it has not applied the transactions {lacking}")),
    }
}
