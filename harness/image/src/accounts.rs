//! Looks up a user in the files of an image.

use std::{fs, path::Path};

use crate::layers::inside;

/// The identity of a process.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Account {
    pub(crate) user: u32,
    pub(crate) group: u32,
    pub(crate) further_groups: Vec<u32>,
    pub(crate) home: String,
}

impl Account {
    /// Reads `USER[:GROUP]`, each a name or a number. An empty text means root.
    pub(crate) fn of(root: &Path, said: &str) -> Result<Self, String> {
        let file = |name| inside(root, Path::new(name)).and_then(fs::read_to_string);
        let [users, groups] = ["/etc/passwd", "/etc/group"].map(|it| file(it).unwrap_or_default());
        Self::among(&users, &groups, said)
    }

    fn among(users: &str, groups: &str, said: &str) -> Result<Self, String> {
        let (user, group) = said.split_once(':').unwrap_or((said, ""));
        let user = if ["", "root"].contains(&user) {
            "0"
        } else {
            user
        };
        let entry = find(users, user);
        let field = |at: usize| entry.as_ref()?.get(at).copied();
        let number = |text: Option<&str>, name: &str| {
            let number = text
                .unwrap_or(name)
                .parse()
                .ok()
                .filter(|it| *it != u32::MAX);
            number.ok_or_else(|| format!("the image has no user or group {name}"))
        };
        let is_member = |line: &Vec<&str>| {
            let mut members = line.get(3).into_iter().flat_map(|it| it.split(','));
            group.is_empty() && members.any(|it| Some(it) == field(0))
        };
        let further = table(groups).filter(is_member);
        Ok(Self {
            user: number(field(2), user)?,
            group: match group {
                "" => number(field(3), "0")?,
                _ => number(find(groups, group).map(|it| it[2]), group)?,
            },
            further_groups: further.filter_map(|it| it[2].parse().ok()).collect(),
            home: field(5).unwrap_or("/").to_owned(),
        })
    }
}

fn table(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = text.lines().map(|line| Vec::from_iter(line.split(':')));
    lines.filter(|it| it.len() > 2)
}

/// Returns the line with this name or number.
fn find<'a>(text: &'a str, wanted: &str) -> Option<Vec<&'a str>> {
    table(text).find(|it| it[0] == wanted || it[2] == wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_and_groups_are_names_or_numbers() {
        let users = "root:x:0:0::/root:/bin/sh\ndb:x:70:71::/var/db:/bin/sh\n";
        let of = |said| {
            let it = Account::among(users, "db:x:71:\ntls:x:9:www,db\n", said)?;
            Ok::<_, String>((it.user, it.group, it.further_groups, it.home))
        };
        assert_eq!(of(""), Ok((0, 0, vec![], "/root".into())));
        assert_eq!(of("db"), Ok((70, 71, vec![9], "/var/db".into())));
        assert_eq!(of("70:tls"), Ok((70, 9, vec![], "/var/db".into())));
        assert_eq!(of("1001"), Ok((1001, 0, vec![], "/".into())));
        assert_eq!(of("1001:5"), Ok((1001, 5, vec![], "/".into())));
        for bad in ["nobody", "db:none", "4294967295"] {
            assert!(of(bad).is_err(), "{bad}");
        }
        assert_eq!(Account::among("", "", "root").unwrap().user, 0);
    }
}
