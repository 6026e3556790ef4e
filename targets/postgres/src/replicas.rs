//! Compares the tables of a run on the primary and on its standbys, at the same position of the write-ahead log.

use std::{sync::Arc, time::Duration};

use control::{Cluster, Digest, Error, Node, Replicas};

use crate::connection::{Access, To};

/// The time within which a server must have read all tables.
const ANSWER: Duration = Duration::from_secs(10);

/// Returns the position whose commits are exactly those that the server shows. Returns nothing, or `NULL`, if there is no such
/// position at the moment.
///
/// A standby shows a commit just before it reports the commit's position, so it must have replayed all that it received. A
/// primary logs a commit before it shows it, so no transaction may be writing. The primary shows a commit before the commit is
/// flushed only if `synchronous_commit` is off.
const POSITION: &str = "SELECT CASE WHEN pg_is_in_recovery() THEN \
      (SELECT 'timeline ' || received_tli || ', LSN ' || pg_last_wal_replay_lsn() FROM pg_stat_wal_receiver \
       WHERE status = 'streaming' AND pg_last_wal_replay_lsn() = pg_last_wal_receive_lsn()) \
    ELSE 'timeline ' || ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint || ', LSN ' || \
      CASE current_setting('synchronous_commit') WHEN 'off' THEN pg_current_wal_insert_lsn() ELSE pg_current_wal_flush_lsn() END \
    END";
/// Returns a row if a transaction is writing. It holds this lock until its commit is visible.
const WRITING: &str =
    "SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT pg_is_in_recovery()";

/// The copies of a run's schema on several servers.
pub(crate) struct Copies {
    pub(crate) access: Arc<Access>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) space: String,
}

impl Copies {
    /// Returns these copies, unless there is only one.
    pub(crate) fn several(&self) -> Option<&dyn Replicas> {
        (self.nodes.len() > 1).then_some(self)
    }

    /// Returns what each server lists of the schema's tables and indexes, with their columns.
    pub(crate) fn catalogues(&self) -> Vec<Digest> {
        let list = format!(
            "SELECT count(DISTINCT c.oid) FILTER (WHERE relkind IN ('r', 'p')) || ' tables, ' || \
               count(DISTINCT c.oid) FILTER (WHERE relkind IN ('i', 'I')) || ' indexes, hash ' || \
               coalesce(sum(hashtextextended(concat_ws(' ', relname, relkind, attnum, attname, atttypid), 0)), 0) \
             FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid \
             WHERE nspname = '{}'",
            self.space
        );
        self.of_all("the catalogue", &format!("SELECT $list${list}$list$"))
    }

    /// Returns a digest of each node that is at rest. `maker` returns the query for the digest, or `NULL` if there are no tables.
    fn of_all(&self, what: &str, maker: &str) -> Vec<Digest> {
        let ask = async |node: &Node| self.digest(node, what, maker).await;
        let all = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        all.filter_map(|(_, digest)| digest.ok()?).collect()
    }

    async fn digest(&self, node: &Node, what: &str, maker: &str) -> Result<Option<Digest>, String> {
        let connection = self.access.connect(node, To::Itself).await?;
        let Some(position) = connection.value(POSITION).await? else {
            return Ok(None);
        };
        if connection.value(WRITING).await?.is_some() {
            return Ok(None);
        }
        let digest = match connection.value(maker).await? {
            Some(query) => connection.value(&query).await?.unwrap_or_default(),
            None => "no tables".to_owned(),
        };
        let rests = connection.value(POSITION).await?.as_ref() == Some(&position);
        Ok(rests.then(|| Digest {
            node: node.name.clone(),
            of: format!("{what} of the schema {}", self.space),
            position,
            digest,
        }))
    }
}

impl Replicas for Copies {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        // Sequences are left out, because a primary logs their values in advance.
        let maker = format!(
            "SELECT $sum$SELECT count(*) || ' rows, hash ' || coalesce(sum(hashtextextended(line, 0)), 0) FROM ($sum$ || \
               string_agg(format('SELECT %L || t::text FROM %I.%I t', tablename, schemaname, tablename), ' UNION ALL ') || \
               ') AS lines (line)' \
             FROM pg_tables WHERE schemaname = '{}'",
            self.space
        );
        Ok(self.of_all("the tables", &maker))
    }
}
