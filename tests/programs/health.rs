//! Tests that a run fails if a node program is broken, even if no answer to a client breaks the workload's promise.

use crate::{
    programs::{run, shell},
    support::Ended,
};

/// Runs the correct program for `lin-kv` with `mistake` added. The mistake can use the node and the handlers of that program.
fn with(mistake: &str, faults: &str) -> Ended {
    let shell = shell();
    let correct = std::fs::read_to_string(shell.path().join("lin_kv.py")).expect("the program");
    let ending =
        format!("import os, sys\nmark = os.environ['NODE_DATA'] + '/mark'\n{mistake}\nnode.run()");
    shell.write("broken.py", &correct.replace("node.run()", &ending));
    run(&shell, "broken.py", "lin-kv", &["--faults", faults])
}

#[test]
#[ignore = "needs python3"]
fn a_program_that_ends_by_itself_has_crashed() {
    let mistake = "
@node.on('write')
def once(body):
    if node.id == 'n2' and not os.path.exists(mark):
        open(mark, 'w').close()
        print('the index is broken', file=sys.stderr, flush=True)
        os._exit(7)
    return write(body)
";
    with(mistake, "none")
        .code(1)
        .says("crashed")
        .says("status 7")
        .says("the index is broken");
}

#[test]
#[ignore = "needs python3"]
fn a_program_that_cannot_start_on_its_own_data_fails_the_run() {
    let mistake = "
if os.path.exists(mark):
    sys.exit('the lock file exists already')
open(mark, 'w').close()
";
    with(mistake, "kill")
        .code(1)
        .says("no-restart")
        .says("the lock file exists already");
}

#[test]
#[ignore = "needs python3"]
fn garbage_for_a_stored_value_is_corrupt() {
    let mistake = "
@node.on('read')
def damaged(body):
    return {'value': '4x2'} if node.id == 'n2' else read(body)
";
    with(mistake, "none")
        .code(1)
        .says("corrupt-value")
        .says("4x2");
}
