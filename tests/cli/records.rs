//! Tests `schism check` on histories as people record them: a record for each call, events, and a file for each client.

use super::meanings::check;
use crate::support::Shell;

const HEADER: &str = "client,op,key,value,start_us,end_us,status\n";

/// Returns a table in which `x` is set to 1, and then these calls are made.
fn table(calls: &str) -> String {
    format!(
        "{HEADER}0,set,x,1,10,20,ok\n{}\n",
        calls.replace("; ", "\n")
    )
}

#[test]
fn records_get_one_verdict_in_each_notation() {
    let forms = [
        "client,op,key,value,start,end\n0,set,x,1,1,2\n0,set,x,2,3,4\n1,get,x,READ,5,6\n",
        "Run 7\r\n\r\nThread;Command;Key;Value;Result;Start Time (ms);End Time (ms)\r\n\
         b;GET;x;;READ.0;5;6\r\n;;;;;;\r\na;SET;x;1;OK;1;2\r\na;SET;x;2;OK;3;4\r\n",
        "op\tvalue\tbegin\tfinish\nwrite\t1\t2027-01-08 10:00:01\t2027-01-08 10:00:02\n\
         write\t2\t2027-01-08T11:00:03+01:00\t2027-01-08T10:00:04Z\nread\tREAD\t2027-01-08 10:00:04.5\t2027-01-08 10:00:06\n",
        r#"{"meta": {"seed": 7}, "ops": [
            {"client": 0, "op": "set", "key": "x", "value": 1, "call_us": 1, "return_us": 2, "result": {"type": "ok"}},
            {"client": 0, "op": "set", "key": "x", "value": 2, "call_us": 3, "return_us": 4, "result": {"type": "ok"}},
            {"client": 1, "op": "get", "key": "x", "value": null, "call_us": 5, "return_us": 6, "result": {"type": "value", "value": READ}}]}"#,
        r#"[{"ClientId": 0, "Input": {"Op": "put", "Key": "x", "Value": 1}, "Call": 1, "Output": {}, "Return": 2},
            {"ClientId": 0, "Input": {"Op": "put", "Key": "x", "Value": 2}, "Call": 3, "Output": {}, "Return": 4},
            {"ClientId": 1, "Input": {"Op": "get", "Key": "x", "Value": 0}, "Call": 5, "Output": {"Value": READ}, "Return": 6}]"#,
        r#"{"process": 0, "type": "ok", "f": "write", "value": 1, "start": 0.1, "end": 0.2}
           {"process": 0, "type": "ok", "f": "write", "value": 2, "start": 0.3, "end": 0.4}
           {"process": 1, "type": "ok", "f": "read", "value": READ, "start": 0.5, "end": 0.6}"#,
        "id,event,op,value,time\n1,start,set,1,1\n1,end,,,2\n2,start,set,2,3\n2,end,,,4\n3,start,get,,5\n3,end,,READ,6\n",
        r#"{"op_id": 0, "event": {"Start": {"Write": 1}}}
           {"op_id": 0, "event": {"Finish": "WriteSuccess"}}
           {"op_id": 1, "event": {"Start": {"Write": 2}}}
           {"op_id": 2, "event": {"Start": {"Write": 3}}}
           {"op_id": 2, "event": {"Finish": "WriteIndefiniteFailure"}}
           {"op_id": 1, "event": {"Finish": "WriteSuccess"}}
           {"op_id": 3, "event": {"Start": "Read"}}
           {"op_id": 3, "event": {"Finish": {"ReadSuccess": READ}}}"#,
    ];
    for form in forms {
        check(&form.replace("READ", "2"), "").code(0);
        check(&form.replace("READ", "1"), "")
            .code(1)
            .says("[stale-read]");
    }
}

#[test]
fn calls_whose_times_tie_are_concurrent() {
    for client in [0, 1] {
        let read = |start| {
            table(&format!(
                "0,set,x,2,30,40,ok; {client},get,x,1,{start},50,ok"
            ))
        };
        check(&read(40), "").code(0);
        check(&read(41), "").code(1);
    }
    check(&table("1,get,x,2,30,30,ok; 2,set,x,2,30,30,ok"), "").code(0);
}

#[test]
fn a_point_that_may_separate_thousands_is_refused() {
    check(&table("0,set,x,2,980,990,ok; 1,get,x,1,1.310,1.320,ok"), "").code(2);
    check(
        &table("0,set,x,2,30.125,30.5,ok; 1,get,x,1,31.310,32,ok"),
        "",
    )
    .code(1);
}

#[test]
fn only_a_call_that_is_said_to_have_had_no_effect_has_failed() {
    let seen_after = |end: &str| {
        table(&format!(
            "0,set,x,2,30,{end}; 1,get,x,1,50,60,ok; 1,get,x,2,70,80,ok"
        ))
    };
    for end in [
        "40,timeout",
        "40,error",
        "40,failed",
        "40,false",
        "40,503",
        ",",
        "-1,",
    ] {
        check(&seen_after(end), "").code(0);
    }
    for end in ["40,fail", "40,ok"] {
        check(&seen_after(end), "").code(1);
    }
    check(&table("1,get,x,,30,40,not found"), "").code(1);
    check(&table("1,get,x,,30,40,timeout"), "--model cas-register").code(0);
    let swap = |result| {
        format!(
            "op,old,value,result,start,end\nset,,1,,1,2\ncas,1,3,true,3,4\ncas,1,2,{result},5,6\nget,,,3,7,8\n"
        )
    };
    check(&swap("false"), "").code(0);
    check(&swap("true"), "").code(1);
    // A value that was written is no status.
    let words = "op,value,result,start,end\nset,error,OK,1,2\nset,b,OK,3,4\nget,,error,5,6\n";
    check(words, "").code(1);
}

#[test]
fn a_column_that_may_be_the_key_is_not_the_cause_of_a_violation() {
    let text = "op,account,value,start,end\nset,a,1,1,2\nset,b,2,3,4\nget,a,1,5,6\n";
    check(text, "").code(2).says("\"account\"");
    check(&text.replace("account", "key"), "").code(0);
}

#[test]
fn values_under_an_unknown_name_give_no_verdict() {
    let text = "op,value,result,start,end\nset,a,,1,2\nget,,a,3,4\n";
    check(text, "").code(0);
    check(&text.replace("value", "data"), "").code(2);
    check(&text.replace("result", "data"), "")
        .code(2)
        .says("\"data\"");
}

#[test]
fn a_record_that_is_not_understood_is_refused_at_its_line() {
    for (call, quoted) in [
        ("1,get,x,1,soon,40,ok", "soon"),
        ("1,get,x,1,50,40,ok", "end_us"),
        ("1,get,x,1,30,,ok", "end_us"),
        ("1,get,x,1,30,40,splendid", "splendid"),
        ("1,get,x,1,30", "5 cells"),
    ] {
        let text = table(call).replace('\n', "\r\n");
        check(&text, "").code(2).says(":3:1:").says(quoted);
    }
}

#[test]
fn any_other_form_is_refused_with_examples_that_work() {
    for text in [
        "hello\n",
        "client,op,start\n0,get,1\n",
        "{\"what\": \"get\"}\n",
    ] {
        let said = check(text, "").code(2);
        let shown = said.err.lines().filter(|line| line.starts_with("    "));
        let (json, csv): (Vec<_>, Vec<_>) =
            shown.map(str::trim).partition(|it| it.starts_with('{'));
        check(&csv.join("\n"), "").code(0);
        let read = json[0].replace("set", "get");
        check(&[json[0], &read].join("\n"), "").code(0);
    }
}

#[test]
fn a_folder_with_a_file_for_each_client_is_one_history() {
    let shell = Shell::new();
    let write = |name, calls: &str| shell.write(name, &format!("op,value,start,end\n{calls}\n"));
    write("a.csv", "set,1,1,2\nset,2,5,6");
    write("b.csv", "get,1,3,4\nget,2,7,8");
    shell.write("notes.txt", "two clients");
    shell.schism(&["check", "."]).code(0).says("notes.txt");
    shell.schism(&["check", "a.csv", "b.csv"]).code(0);
    shell.schism(&["export", "."]).code(0).says(":process 1");
    write("c.csv", "get,1,9,10");
    shell.schism(&["check", "."]).code(1).says("[stale-read]");
    shell.schism(&["check", "a.csv", "b.csv"]).code(2);
    write("c.csv", "get,2,9,10\nget,2,later,12");
    shell.schism(&["check", "."]).code(2).says("c.csv:3:");
    shell.write("c.csv", "lost");
    shell.schism(&["check", "."]).code(2).says("c.csv");
    write("c.csv", "get,2,0,9");
    write("d.csv", "get,2,0,9");
    shell.schism(&["check", "."]).code(2).says("--order times");
    shell.schism(&["check", ".", "--order", "times"]).code(0);
}

#[test]
fn the_files_of_a_folder_share_their_clock() {
    for prefix in ["0.", "2027-01-08 10:00:0"] {
        let shell = Shell::new();
        let row = |call, at: u8| {
            format!(
                "op,value,start,end\n{call},{prefix}{at},{prefix}{}\n",
                at + 1
            )
        };
        shell.write("a.csv", &row("set,1", 1));
        shell.write("b.csv", &row("set,2", 3));
        shell.write("c.csv", &row("get,1", 4));
        shell.schism(&["check", "."]).code(0);
        shell.write("c.csv", &row("get,1", 5));
        shell.schism(&["check", "."]).code(1);
    }
}
