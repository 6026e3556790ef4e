//! Every key of an adapter's file, for the manual page and `docs/reference/adapter.md`.

use files::Keys;
use hunt::setup::Setup;

/// Returns the keys of each map in the file, and the values in templates, each under a title.
pub(super) fn sections() -> Vec<(&'static str, Keys)> {
    let values = Keys {
        about: "Texts may have placeholders, and the expressions and loops of Jinja.".to_owned(),
        all: VALUES.map(|(name, about)| (name, about.to_owned())).into(),
    };
    let mut all = adapter::keys();
    all.extend([
        ("A safe setup", Keys::of::<Setup>()),
        ("Values in templates", values),
    ]);
    all
}

/// What templates can use in the texts that concern a node.
const VALUES: [(&str, &str); 15] = [
    ("{node}", "The node's name, such as `n1`."),
    ("{address}", "Its address."),
    ("{port}, {peer}", "The port for clients, and the next port."),
    (
        "{home}",
        "Its working directory, `/var/lib/schism-NAME`, which is removed after the run.",
    ),
    (
        "{data}",
        "The folder for its data. Faults on disks act there.",
    ),
    ("{index}", "Its position among the nodes, from 0."),
    ("{count}", "The number of nodes."),
    (
        "{all}, {others}",
        "All nodes, and the other nodes, each in the form of `launch.each`, joined by commas.",
    ),
    (
        "{{ nodes }}, {{ others }}",
        "The same nodes as lists. Each has `name`, `address` and `index`.",
    ),
    (
        "{{ options }}",
        "The adapter's options. `ops`, `stdio` and `promises` can use them, too.",
    ),
    ("{{ settings }}", "The settings of the server, as texts."),
    (
        "{{ joining }}",
        "True in `launch.command`, `launch.env`, `launch.setup` and `launch.started` once the node has been removed from the cluster.",
    ),
    (
        "{{ to }}",
        "The new leader in `move_leader`, or the destination of an admin operation, with `name`, `address` and `index`.",
    ),
    (
        "{{ role }}, {{ group }}",
        "Those of the node, in a file with roles. The lists and numbers above are then those of its group.",
    ),
    (
        "{{ roles.NAME }}, {{ groups.NAME }}",
        "The nodes of a role or group. With roles, each node also has `role`, `group`, `port` and `peer`.",
    ),
];

#[cfg(test)]
mod tests {
    #[test]
    fn the_reference_page_of_adapters_is_up_to_date() {
        let mut page = "Every key that the file can have. [Your database](../guides/adapters.md) shows how to use them.\n".to_owned();
        for (title, keys) in super::sections() {
            page += &format!("\n## {title}\n\n{}\n\n| | |\n|---|---|\n", keys.about);
            page.extend(
                keys.all
                    .iter()
                    .map(|(key, about)| format!("| `{key}` | {about} |\n")),
            );
        }
        crate::reference_pages::generated::assert_page(
            "adapter.md",
            "The file of an adapter",
            &page,
        );
    }
}
