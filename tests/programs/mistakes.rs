//! Tests how schism reports the mistakes that beginners make in a node program. A node program is the user's own implementation of
//! a node, which the target `program` runs. For each mistake, schism's error message must say what is wrong. If the program printed
//! something wrong, the message must quote that output.

use crate::{
    programs::{run, shell},
    support::Shell,
};

/// Runs `workload` without faults against a Python program whose source is `text`.
fn written(text: &str, workload: &str) -> crate::support::Ended {
    let shell = shell();
    shell.write("mistake.py", text);
    run(&shell, "mistake.py", workload, &["--faults", "none"])
}

const HEAD: &str = "
import json, sys
def send(message, body):
    print(json.dumps({'src': message['dest'], 'dest': message['src'], 'body': body}), flush=True)
";

#[test]
fn a_program_that_cannot_be_started_is_refused_before_anything_runs() {
    let shell = Shell::new();
    shell.write("node.py", "print('hello')\n");
    for (program, says) in [
        ("./nowhere", "./nowhere: No such file"),
        (
            "./node.py",
            "./node.py is not executable: chmod +x ./node.py",
        ),
        ("node.py", "use ./node.py"),
        ("python3 'node.py", "a quotation mark is missing"),
    ] {
        let args = ["run", "--program", program, "--workload", "echo"];
        shell.schism(&args).code(2).says(says);
    }
    let args = ["run", "program", "--workload", "echo"];
    shell.schism(&args).code(2).says("--program ./my-node");
}

#[test]
#[ignore = "needs python3"]
fn a_crash_at_startup_is_reported_with_the_last_output() {
    let ended = written("raise SystemExit('no such table: users')", "echo");
    ended
        .code(4)
        .says("exit status: 1")
        .says("no such table: users");
}

#[test]
#[ignore = "needs python3"]
fn a_line_that_is_not_json_is_reported_and_does_not_stop_the_run() {
    let text = format!(
        "{HEAD}
for line in sys.stdin:
    message = json.loads(line)
    body = message['body']
    print('got', body['type'], flush=True)
    send(message, dict(body, type=body['type'] + '_ok', in_reply_to=body['msg_id']))
"
    );
    let ended = written(&text, "echo");
    ended
        .code(0)
        .says("wrote a line that is not JSON: \"got ")
        .says("print everything else to standard error");
}

#[test]
#[ignore = "needs python3"]
fn a_wrong_answer_to_init_is_quoted_in_the_error() {
    let text = format!(
        "{HEAD}
for line in sys.stdin:
    message = json.loads(line)
    send(message, {{'type': 'ok', 'in_reply_to': message['body']['msg_id']}})
"
    );
    let ended = written(&text, "echo");
    ended.code(4).says("answered init with").says("init_ok");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs python3"]
    fn an_unknown_recipient_and_a_missing_value_are_reported() {
        let text = format!(
            "{HEAD}
for line in sys.stdin:
    message = json.loads(line)
    body = message['body']
    if body['type'] == 'init':
        send(message, {{'type': 'init_ok', 'in_reply_to': body['msg_id']}})
        continue
    send(dict(message, src='client'), {{'type': 'lost'}})
    send(message, {{'type': 'generate_ok', 'in_reply_to': body['msg_id']}})
"
        );
        let ended = written(&text, "unique-ids");
        ended
            .code(1)
            .says("sent lost to \"client\", which does not exist")
            .says("malformed-answer");
    }
}
