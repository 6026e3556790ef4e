//! The classes of errors that the targets record. Each target lists its own.

use kit::ErrorClass;

/// Returns each class with the name of a target that records it.
pub(super) fn all() -> impl Iterator<Item = (&'static str, &'static ErrorClass)> {
    let targets = registry::all();
    targets.flat_map(|target| target.error_classes().iter().map(|c| (target.name, c)))
}

/// Returns what a class means in each target that records it. The lookup is case-insensitive.
pub(super) fn text(name: &str) -> Option<String> {
    // Adapters have a class for each status of HTTP.
    let status = name.strip_prefix("http-").map(str::parse::<u16>);
    let name = if let Some(Ok(_)) = status {
        "http-NNN"
    } else {
        name
    };
    let mut found = all()
        .filter(|(_, class)| class.name.eq_ignore_ascii_case(name))
        .peekable();
    let head = format!(
        "{}: result of an operation, by target\n",
        found.peek()?.1.name
    );
    let lines = found.map(|(target, class)| format!("  {target:<12} {}\n", class.meaning));
    Some(head + &lines.collect::<String>())
}
