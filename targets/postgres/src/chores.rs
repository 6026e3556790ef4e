//! The routine work of an operator on the primary, as scripts for `psql`.
//!
//! No chore rewrites a table with `ALTER TABLE` or empties one. Older snapshots would then see an empty table, as PostgreSQL
//! documents under "Caveats" of concurrency control.

/// A chore.
pub(crate) struct Statements {
    pub(crate) name: &'static str,
    /// Does the work, after [`PREAMBLE`].
    pub(crate) run: &'static str,
    /// Selects a value that the work changes.
    pub(crate) look: &'static str,
}

/// Prepares a session for a chore. It waits for no standby, and only briefly for a lock, because clients queue behind it. The view
/// `tables` lists the clients' tables and a spare one, since a workload may have no table or no row.
pub(crate) const PREAMBLE: &str = "
SET client_min_messages = error;
SET synchronous_commit = local;
SET lock_timeout = '5s';
SET statement_timeout = '15s';
CREATE TABLE IF NOT EXISTS public.spare (id int PRIMARY KEY);
INSERT INTO public.spare VALUES (1) ON CONFLICT DO NOTHING;
CREATE TEMPORARY VIEW tables AS
  SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_tables WHERE schemaname IN ('schism', 'public');
";

const CHECKPOINT: &str = "SELECT checkpoint_lsn FROM pg_control_checkpoint()";
const INDEX_FILES: &str = "SELECT sum(relfilenode::bigint) FROM pg_class WHERE relkind = 'i'";

/// For a second, takes shared locks on some rows again and again, as the checks of foreign keys do. The server records the holders
/// of such a row in a multixact. Each inner block ends with an error, which releases its locks.
const SHARE_LOCKS: &str = "
DO $$
DECLARE
  names text[] := ARRAY(SELECT name FROM tables);
  one text;
BEGIN
  WHILE clock_timestamp() < now() + interval '1 second' LOOP
    FOREACH one IN ARRAY names LOOP
      EXECUTE format('SELECT FROM %s LIMIT 8 FOR KEY SHARE SKIP LOCKED', one);
      BEGIN
        EXECUTE format('SELECT FROM %s LIMIT 8 FOR SHARE SKIP LOCKED', one);
        RAISE EXCEPTION 'release';
      EXCEPTION WHEN raise_exception THEN
      END;
    END LOOP;
  END LOOP;
END $$";

/// Drops one of three spare columns from each table, or adds it. The tables of transactions begin with two of them, before and between
/// the columns that clients use.
const COLUMN: &str = r"
SELECT format('ALTER TABLE %s ', name) || CASE
  WHEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = name::regclass AND attname = spare) THEN 'DROP ' || spare
  ELSE 'ADD ' || spare || ' int DEFAULT 7' END
FROM tables, (SELECT 'spare' || floor(random() * 3) AS spare) AS one \gexec";

/// Adds an index over some of the clients' numeric columns to each table, in a random order, or drops it if it is there.
const INDEX: &str = r"
SELECT CASE
  WHEN to_regclass(name || '_spare') IS NOT NULL THEN format('DROP INDEX CONCURRENTLY %s_spare', name)
  ELSE format('CREATE INDEX CONCURRENTLY %s_spare ON %s (%s)', split_part(name, '.', 2), name, columns) END
FROM tables, LATERAL (
  SELECT string_agg(attname, ', ') AS columns FROM (
    SELECT quote_ident(attname) AS attname FROM pg_attribute
    WHERE attrelid = name::regclass AND attnum > 0 AND atttypid IN (20, 23) AND attname NOT LIKE 'spare_' ORDER BY random() LIMIT 2) AS few
) AS one WHERE columns IS NOT NULL \gexec";

pub(crate) const ALL: &[Statements] = &[
    Statements {
        name: "vacuum",
        run: "VACUUM; CHECKPOINT",
        look: CHECKPOINT,
    },
    Statements {
        name: "checkpoint",
        run: "CHECKPOINT",
        look: CHECKPOINT,
    },
    Statements {
        name: "vacuum-freeze",
        run: "VACUUM (FREEZE, ANALYZE)",
        look: "SELECT sum(relfrozenxid::text::bigint) FROM pg_class WHERE relkind = 'r'",
    },
    Statements {
        name: "vacuum-full",
        run: r"SELECT 'VACUUM FULL ' || name FROM tables \gexec",
        look: "SELECT sum(relfilenode::bigint) FROM pg_class WHERE relkind = 'r'",
    },
    Statements {
        name: "reindex",
        run: r"SELECT 'REINDEX TABLE ' || name FROM tables \gexec",
        look: INDEX_FILES,
    },
    Statements {
        name: "reindex-concurrently",
        run: r"SELECT 'REINDEX TABLE CONCURRENTLY ' || name FROM tables \gexec",
        look: INDEX_FILES,
    },
    Statements {
        name: "alter-table",
        run: COLUMN,
        look: "SELECT count(*) FILTER (WHERE attisdropped), count(*) FILTER (WHERE attname LIKE 'spare_') FROM pg_attribute",
    },
    Statements {
        name: "alter-index",
        run: INDEX,
        look: "SELECT count(*), max(oid) FROM pg_class WHERE relkind = 'i' AND relname LIKE '%\\_spare'",
    },
    Statements {
        name: "switch-wal",
        run: "SELECT pg_switch_wal()",
        look: "SELECT pg_walfile_name(pg_current_wal_insert_lsn())",
    },
    Statements {
        name: "share-locks",
        run: SHARE_LOCKS,
        look: "SELECT mxid_age('1')",
    },
];
