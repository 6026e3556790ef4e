//! The cases in which MySQL stops on purpose, although its log does not name the error of the disk.

use kit::{Excuse, Excused};

/// Returns the cases in which any server stops when its disk fails.
pub(super) fn of_the_disk() -> [Excuse; 3] {
    let log = "MySQL stops if it cannot write its binary log, unless `binlog_error_action` says otherwise";
    let directory = "InnoDB stops with an assertion if it cannot sync a directory";
    let case = "MySQL does not start if it cannot create the file that shows whether the case of names matters";
    [
        Excuse::new(Excused::Exit, log)
            .after(&["disk", "fill", "read-only"])
            .saying("Binary logging not possible"),
        Excuse::new(Excused::Exit, directory)
            .after(&["disk"])
            .saying(r"Assertion failure: os0file\.cc:\d+:ret == -1 "),
        Excuse::new(Excused::Exit, case)
            .after(&["disk"])
            .saying(r"Different lower_case_table_names settings for server \('2'\)"),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_may_stop_at_a_failed_write_or_sync_but_not_on_damaged_data() {
        let excused = |line: &str| {
            let mut patterns = of_the_disk().into_iter().map(|it| it.says.unwrap());
            patterns.any(|says| regex::Regex::new(&says).unwrap().is_match(line))
        };
        let asserts = |what| excused(&format!("[InnoDB] Assertion failure: {what} thread 1"));
        assert!(excused(
            "[Server] Binary logging not possible. Message: An error occurred during flush stage of the commit."
        ));
        assert!(asserts("os0file.cc:2904:ret == -1 == 0 == 0"));
        assert!(!asserts("os0file.cc:2891:dir_fd != -1"));
        assert!(!asserts("buf0dblwr.cc:3096:ib::fatal triggered"));
        assert!(excused(
            "Different lower_case_table_names settings for server ('2') and data dictionary ('0')."
        ));
        assert!(!excused("[Server] Data Dictionary initialization failed."));
        assert!(!excused("mysqld got signal 6 ;"));
    }
}
