//! Writes `TRACK_RECORD.md`, which lists every violation that any run has found. Each row says in which versions of the system the
//! violation was seen, how often it occurs, and which command shows it.

use crate::{
    across::{Board, Row},
    escape::markdown,
};

/// Returns the track record as Markdown. The oldest finding comes first.
pub fn track_record(board: &Board) -> String {
    let mut page = String::from(
        "# Track record\n\nThe violations that runs have found, and the commands that show them. schism rewrites this file after each run. A row stays \
         even if its violation no longer occurs.\n\n",
    );
    if board.rows.is_empty() {
        page.push_str("Nothing has been found so far.\n");
        return page;
    }
    page.push_str(
        "| Finding | Case | First seen | Last seen | Rate | State | Again |\n|---|---|---|---|---|---|---|\n",
    );
    let mut rows: Vec<&Row> = board.rows.iter().collect();
    rows.sort_by_key(|row| (row.first.1, &row.fingerprint));
    for row in rows {
        let seen = |(_, when, version): &(_, chrono::DateTime<chrono::Utc>, Option<String>)| {
            let version = version.as_ref().map(|v| format!(" in {}", markdown(v)));
            format!("{}{}", when.format("%Y-%m-%d"), version.unwrap_or_default())
        };
        let faults = match row.last_seen.faults.as_slice() {
            [] => String::new(),
            faults => format!(" during {}", markdown(&faults.join(", "))),
        };
        page.push_str(&format!(
            "| {}{faults} ({}) | {} | {} | {} | {} | {} | {} |\n",
            markdown(&row.last_seen.title),
            row.ids(),
            markdown(&row.case),
            seen(&row.first),
            seen(&row.last),
            markdown(&row.rate.text()),
            if row.quiet == 0 {
                "open"
            } else {
                "not seen recently"
            },
            row.shortest
                .showing()
                .map(|it| format!("`{it}`"))
                .unwrap_or_default(),
        ));
    }
    page
}
