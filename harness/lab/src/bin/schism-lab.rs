//! A minimal program that creates and uses labs, which are clusters of namespaces on this machine. The tests of this crate start
//! this program. You can also use it to inspect labs without the rest of schism.
//!
//! ```text
//! schism-lab up    DIR N [disk STORE]  creates a lab of N nodes with the run directory DIR; the lab lasts until `down`
//! schism-lab own   DIR N [disk STORE]  creates a lab that ends with this process, prints "up", and waits until standard input ends
//! schism-lab in    DIR CMD…            runs CMD in the lab's control network
//! schism-lab ssh   DIR NODE [CMD…]     logs in to a node
//! schism-lab crash DIR NODE            kills all processes of a node
//! schism-lab boot  DIR NODE            starts a node that is down
//! schism-lab down  DIR                 destroys the lab
//! ```
//!
//! With `disk STORE`, the nodes keep their data on disk, in the directory STORE.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a program for the command line"
)]

use std::{
    env,
    error::Error,
    ffi::OsString,
    io,
    os::unix::process::CommandExt,
    path::Path,
    process::{Command, ExitCode},
    time::Instant,
};

use schism_lab::{Lab, LabConfig, node_init_main, supervisor_main};

fn main() -> ExitCode {
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    if let [node, mode, rest @ ..] = &args[..]
        && node == "node"
    {
        return if mode == "lab-init" {
            node_init_main(rest)
        } else {
            supervisor_main(rest)
        };
    }
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &[OsString]) -> Result<(), Box<dyn Error>> {
    let [verb, dir, rest @ ..] = args else {
        return Err("for usage, see the top of schism-lab.rs".into());
    };
    let dir = Path::new(dir);
    let word = |index: usize| {
        rest.get(index)
            .and_then(|word: &OsString| word.to_str())
            .ok_or("an argument is missing")
    };
    match verb.to_str() {
        Some(verb @ ("up" | "own")) => {
            let name = dir.file_name().unwrap_or_default().to_string_lossy();
            let mut config = LabConfig::new(name, word(0)?.parse()?, env::current_exe()?);
            config.dir = dir.to_owned();
            config.owned = verb == "own";
            if rest.len() > 1 {
                config.storage = word(1)?.parse()?;
                config.store = word(2)?.into();
            }
            let begun = Instant::now();
            let lab = Lab::up(&config)?;
            println!(
                "up in {:?}, supervisor {}",
                begun.elapsed(),
                lab.supervisor_pid()
            );
            lab.notes().iter().for_each(|note| println!("{note}"));
            if config.owned {
                io::copy(&mut io::stdin(), &mut io::sink())?;
            }
        }
        Some("down") => {
            let lab = Lab::open(dir)?;
            let begun = Instant::now();
            lab.down()?;
            println!("down in {:?}", begun.elapsed());
        }
        Some("crash") => Lab::open(dir)?.crash(word(0)?)?,
        Some("boot") => Lab::open(dir)?.boot(word(0)?)?,
        Some("in") => {
            Lab::open(dir)?.enter_network()?;
            return Err(Command::new(word(0)?).args(&rest[1..]).exec().into());
        }
        Some("ssh") => {
            let lab = Lab::open(dir)?;
            lab.enter_network()?;
            return Err(lab.ssh_command(word(0)?)?.args(&rest[1..]).exec().into());
        }
        _ => return Err("for usage, see the top of schism-lab.rs".into()),
    }
    Ok(())
}
