//! `schism schema`: prints the JSON Schemas of schism's machine-readable output.

use subject::exit::{Exit, Failure};

use crate::{args::SchemaArgs, output::terminal::Terminal};

/// The name and the text of each schema. A test checks that real output matches the schemas.
const SCHEMAS: [(&str, &str); 6] = [
    ("events", include_str!("../schemas/events.json")),
    ("finding", include_str!("../schemas/finding.json")),
    ("hunt", include_str!("../schemas/hunt.json")),
    ("index", include_str!("../schemas/index.json")),
    ("suite", include_str!("../schemas/suite.json")),
    ("verdict", include_str!("../schemas/verdict.json")),
];

/// Prints a schema, or the names of all schemas.
pub(crate) fn schema(args: &SchemaArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let Some(name) = &args.name else {
        for (name, _) in SCHEMAS {
            terminal.print(&format!("{name}\n"));
        }
        return Ok(Exit::Pass);
    };
    match SCHEMAS.iter().find(|(known, _)| known == name) {
        Some((_, schema)) => terminal.print(schema),
        None => {
            return Err(Failure::usage(format!(
                "no schema {name:?}; available: {}",
                SCHEMAS.map(|(name, _)| name).join(", ")
            )));
        }
    }
    Ok(Exit::Pass)
}
