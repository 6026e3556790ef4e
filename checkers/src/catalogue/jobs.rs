//! Describes the anomalies of data-processing jobs that count records. The descriptions are part of the catalogue of anomalies,
//! which `schism explain CODE` prints.

use super::Row;

pub(super) fn rows() -> Vec<Row> {
    let row = |code, name, words, example, promise, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec![promise],
        causes,
        source: "Dean and Ghemawat 2004, MapReduce, section 3.3: semantics in the presence of failures",
    };
    vec![
        row(
            "lost-record",
            "lost record",
            "a job succeeded, but its output lacks a record of its input",
            "submit 3 records · output → succeeded, [1, 3]",
            "at-least-once",
            "a record counts as done when it is sent to a worker, and the worker dies; the output was not on disk",
        ),
        row(
            "phantom-record",
            "record from nowhere",
            "the output of a job has a record that is not in its input",
            "submit 3 records · output → succeeded, [1, 2, 3, 7]",
            "at-least-once",
            "two jobs share a directory; a job ran although its submission was refused",
        ),
        row(
            "doubled-record",
            "record counted twice",
            "a job counted a record more than once",
            "submit 3 records · output → succeeded, [1, 2, 2, 3]",
            "exactly-once",
            "a task writes directly to a database, and is rerun after its worker dies",
        ),
        row(
            "partial-output",
            "partial output",
            "a reader got some records of a job, but not all",
            "submit 3 records · output → failed, [1]",
            "all-or-nothing",
            "each task publishes its own part, and readers do not wait for the end of the job",
        ),
    ]
}
