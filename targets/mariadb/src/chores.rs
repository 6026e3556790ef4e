//! The chores that MariaDB and MySQL share. No chore changes a row.
//!
//! The scripts use two functions that each system defines. `here SQL` runs statements on the node's own server, and `writer SQL` on a
//! server that accepts writes. `$innodb_tables` names InnoDB's list of tables in `information_schema`. `~` stands for the database.

use control::{Chore, Command};

use crate::{product::SPACE, settings::Settings};

/// Defines `each SQL`, which runs the statements that a query returns for the tables of the run. In the query, `tables` has one row
/// for each table, with its `name`. `tell SQL` records statements with the fault.
const EACH: &str = r#"
each() {
  statements=$(writer "WITH tables AS (SELECT table_name AS name FROM information_schema.tables WHERE table_schema = '~') $1") &&
    tell "$statements" && writer "$statements"
}
tell() { printf '%s\n' "$1" | sed "s/^/$schism_tells/"; }
"#;

const OPTIMIZE: &str = r#"each "SELECT CONCAT('OPTIMIZE TABLE ~.', name, ';') FROM tables""#;

/// Adds one of three spare columns to each table, at any position, or drops it if it is there. The tables of transactions begin with two
/// of them. The server chooses the algorithm. The clients name the columns that they use.
const COLUMN: &str = r#"
spare=spare$(($(od -An -N1 -tu1 /dev/urandom) % 3))
each "SELECT CONCAT('ALTER TABLE ~.', name, IF(
  EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = '~' AND table_name = name AND column_name = '$spare'),
  ' DROP COLUMN $spare', CONCAT(' ADD COLUMN $spare INT NOT NULL DEFAULT 7', IF(RAND() < 0.3, ' FIRST', (SELECT CONCAT(' AFTER ', column_name)
  FROM information_schema.columns WHERE table_schema = '~' AND table_name = name ORDER BY RAND() LIMIT 1)))), ';') FROM tables"
"#;

/// Adds an index over the clients' numeric columns to each table, or drops it if it is there.
const INDEX: &str = r#"
each "SELECT CONCAT('ALTER TABLE ~.', name, IF(
  EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = '~' AND table_name = name AND index_name = 'spare'),
  ' DROP INDEX spare', CONCAT(' ADD INDEX spare (', (SELECT GROUP_CONCAT(column_name ORDER BY RAND())
  FROM information_schema.columns WHERE table_schema = '~' AND table_name = name AND data_type = 'bigint'), ')')), ';') FROM tables"
"#;

/// A table that is rebuilt gets a new ID.
const TABLE_IDS: &str =
    r#"writer "SELECT MAX(table_id) FROM information_schema.$innodb_tables WHERE name LIKE '~/%'""#;
const COLUMNS: &str = r#"writer "SELECT GROUP_CONCAT(table_name, '.', column_name) FROM information_schema.columns
  WHERE table_schema = '~' AND column_name LIKE 'spare%'""#;
const INDEXES: &str = r#"writer "SELECT GROUP_CONCAT(table_name) FROM information_schema.statistics
  WHERE table_schema = '~' AND index_name = 'spare'""#;
const FLUSHES: &str = r#"here "SHOW GLOBAL STATUS LIKE 'Com_flush'""#;
const LAST_LOG: &str = r#"logs=$(here 'SHOW BINARY LOGS') && echo "$logs" | tail -n 1 | cut -f 1"#;

/// Returns the chores. `command` makes a command of a script. `LOCAL` keeps a statement out of the binary log, where it would be a
/// transaction that only a replica has.
pub(crate) fn all(settings: &Settings, command: impl Fn(&str) -> Command) -> Vec<Chore> {
    let mut all = vec![
        ("optimize", OPTIMIZE, TABLE_IDS),
        ("alter-column", COLUMN, COLUMNS),
        ("alter-index", INDEX, INDEXES),
        (
            "flush-tables",
            "tell 'FLUSH LOCAL TABLES;' && here 'FLUSH LOCAL TABLES'",
            FLUSHES,
        ),
    ];
    if settings.binary_log {
        all.push((
            "flush-logs",
            "tell 'FLUSH LOCAL LOGS;' && here 'FLUSH LOCAL LOGS'",
            LAST_LOG,
        ));
    }
    let command = |script| command(&format!("{EACH}{script}").replace('~', SPACE));
    let chore = |(name, run, look): (&str, _, _)| Chore {
        name: name.to_owned(),
        run: command(run),
        look: command(look).idempotent(),
    };
    all.into_iter().map(chore).collect()
}
