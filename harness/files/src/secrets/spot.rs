//! Spots secrets by their names: in YAML, in commands, in URLs, in programs and in the environment.

use std::{path::Path, sync::LazyLock};

use percent_encoding::percent_decode_str;
use regex::Regex;
use serde_yaml::Value;

use super::{clients, is_distinctive, is_name, is_named};

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant pattern")
}

/// A reference to an environment variable.
pub static REFERENCE: LazyLock<Regex> = LazyLock::new(|| pattern(r"\$\{env:([^}]+)\}"));
/// What stands for a value, and is none itself: a placeholder, a variable of a shell, a JSONPath, or a secret that was replaced.
static STAND_IN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"\{[a-z_.]+\}|\{[{%]|\$[{(]|^\$[.\[]|^"?\$([A-Z_][A-Z_0-9]*|\d)($|[";\s])|\[redacted\]"#,
    )
});
/// The password of a URL.
static LOGIN: LazyLock<Regex> = LazyLock::new(|| pattern(r"://[^/:@\s]*:([^/\s]+)@"));
/// A parameter of a URL or of a form.
static PARAMETER: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?:^|[?&;])([\w.-]+)=([^&;#\s'"]+)"#));
/// The value of the header `Authorization`.
static CREDENTIALS: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"\b(?:Bearer|Basic|Token) +([^\s'"]+)"#));
/// A password in SQL, as in `CREATE USER`.
static SQL: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"(?i)\b(?:PASSWORD|IDENTIFIED(?:\s+WITH\s+\S+)?\s+BY)[\s=(]*'((?:[^'\n]|'')+)'")
});
/// A name with a value, in a program or in a configuration file. A value without quotes fills the rest of its line.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?m)([\w.-]+)["']?[ \t]*(?::=|[=: ])[ \t]*(?:"([^"\n]+)"|'([^'\n]+)'|([^\s"'(\[.;,&]+)\r?$)"#,
    )
});

/// Returns the secrets in a value and in all values within it.
pub fn in_yaml(value: &Value) -> Vec<String> {
    let mut found = Vec::new();
    look("", value, &mut found);
    found.retain(|secret| !STAND_IN.is_match(secret));
    found
}

/// Returns the text of a value, if its name makes it a secret.
pub fn named(name: &str, value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    (is_named(name, &text) && !STAND_IN.is_match(&text)).then_some(text)
}

/// The password of a client in a list of words, as in `[mysql, -pPASSWORD]`.
pub struct Listed {
    /// The position of its word.
    pub at: usize,
    /// What that word has before it.
    pub flag: String,
    /// The rest of the word.
    pub password: String,
}

/// Returns the passwords of the clients in a command that is a list of words.
pub fn of_clients(words: &[Value]) -> Vec<Listed> {
    let words = Vec::from_iter(words.iter().map(|word| match word {
        Value::Number(number) => number.to_string(),
        _ => word.as_str().unwrap_or_default().to_owned(),
    }));
    let found = clients::passwords(&Vec::from_iter(words.iter().map(String::as_str)));
    let found = found.into_iter().map(|(at, place)| Listed {
        at,
        flag: words[at][..place.start].to_owned(),
        password: words[at][place.start..].to_owned(),
    });
    Vec::from_iter(found.filter(|it| !STAND_IN.is_match(&it.password)))
}

fn look(name: &str, value: &Value, found: &mut Vec<String>) {
    found.extend(named(name, value));
    match value {
        Value::Mapping(all) => {
            for (key, value) in all {
                let key = key.as_str().unwrap_or_default();
                look(if key == "default" { name } else { key }, value, found);
            }
        }
        Value::Sequence(all) => {
            options(all.iter().filter_map(Value::as_str), found);
            found.extend(of_clients(all).into_iter().map(|it| it.password));
            all.iter().for_each(|value| look(name, value, found));
        }
        Value::String(text) => {
            requests(text, found);
            in_script(text, found);
            if name == "text" {
                found.extend(in_settings(text));
            }
            if is_name(name) {
                // A server may quote only the token of a header, or a single cookie.
                let parts = text
                    .split([' ', ';', '='])
                    .filter(|part| is_distinctive(part));
                found.extend(parts.map(str::to_owned).chain(credentials(text)));
            }
        }
        _ => {}
    }
}

/// Finds secrets in a command, and in each of its words that is a script of its own, as after `sh -c` and `psql -c`.
fn in_script(text: &str, found: &mut Vec<String>) {
    found.extend(in_source(text));
    found.extend(clients::in_text(text));
    let Some(words) = shlex::split(text) else {
        return options(text.split_whitespace(), found);
    };
    options(words.iter().map(String::as_str), found);
    let scripts = words.iter().filter(|it| it.contains(' '));
    for script in scripts.filter(|it| it.len() < text.len()) {
        in_script(script, found);
    }
}

/// Finds secrets in the words of a command: `--password x`, `--password=x` and `PASSWORD=x`.
fn options<'a>(words: impl Iterator<Item = &'a str>, found: &mut Vec<String>) {
    let mut option = "";
    for word in words {
        let (name, value) = match word.split_once('=') {
            Some(both) if !is_name(option) || word.starts_with('-') => both,
            _ if word.starts_with('-') => ("", ""),
            _ => (option, word),
        };
        // The parameters of a URL are not options, and a script has words of its own.
        if is_named(name, value) && !name.contains(['?', '&', ' ', '\n']) {
            found.push(value.to_owned());
        }
        option = if word.starts_with('-') && !word.contains('=') {
            word
        } else {
            ""
        };
    }
}

/// Finds secrets in URLs and headers.
fn requests(text: &str, found: &mut Vec<String>) {
    let passwords = LOGIN.captures_iter(text).map(|it| it.extract::<1>().1[0]);
    let parameters = PARAMETER.captures_iter(text).filter_map(|it| {
        let [name, value] = it.extract().1;
        (is_named(name, value) || name == "key" && is_distinctive(value)).then_some(value)
    });
    let decoded = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
    found.extend(passwords.chain(parameters).map(decoded));
    found.extend(credentials(text).filter(|it| is_distinctive(it)));
}

fn credentials(text: &str) -> impl Iterator<Item = String> {
    CREDENTIALS.captures_iter(text).map(|it| it[1].to_owned())
}

/// Returns the secrets in a program or a configuration file. Outside of SQL, only distinctive texts count, because code is full of names.
pub fn in_source(text: &str) -> Vec<String> {
    let mut found = clients::in_text(text);
    requests(text, &mut found);
    for assignment in ASSIGNMENT.captures_iter(text) {
        let [name, value] = assignment.extract().1;
        // Without quotes, a value that has no digit is more likely the name of a variable.
        let is_literal =
            assignment.get(4).is_none() || value.contains(|c: char| c.is_ascii_digit());
        if is_literal && is_named(name, value) {
            found.push(value.to_owned());
        }
    }
    found.retain(|secret| is_distinctive(secret));
    found.extend(SQL.captures_iter(text).map(|it| it[1].replace("''", "'")));
    found.retain(|secret| !STAND_IN.is_match(secret));
    found
}

/// Returns the secrets in the configuration file of a server, in which any value is a literal.
pub fn in_settings(text: &str) -> Vec<String> {
    let all = ASSIGNMENT.captures_iter(text).map(|it| it.extract().1);
    let named = all.filter(|[name, value]| is_named(name, value) && !STAND_IN.is_match(value));
    let values = named.map(|[_, value]| value.to_owned());
    values.chain(in_source(text)).collect()
}

/// Returns the secrets in a file that a container has at this path.
pub fn in_mounted(path: &Path, text: &str) -> Vec<String> {
    const SETTINGS: [&str; 7] = ["cfg", "cnf", "conf", "env", "ini", "properties", "toml"];
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mut found = in_source(text);
    if path.starts_with("/run/secrets")
        || is_name(name.trim_end_matches(".txt")) && text.trim().lines().count() == 1
    {
        found.push(text.to_owned());
    }
    if name
        .rsplit_once('.')
        .is_some_and(|it| SETTINGS.contains(&it.1))
    {
        let lines = text.lines().filter_map(|line| line.split('#').next());
        found.extend(lines.flat_map(|line| in_settings(line.trim())));
    }
    found
}

/// Returns the values of the variables to which a text refers.
pub(crate) fn referred_to(text: &str) -> impl Iterator<Item = String> {
    let references = REFERENCE.captures_iter(text);
    let values = references.filter_map(|it| std::env::var(&it[1]).ok());
    // A variable may hold a whole header, of which a server quotes only the token.
    values.flat_map(|value| Vec::from_iter(credentials(&value).chain([value.clone()])))
}

/// Returns the secrets among these environment variables. Programs that schism starts inherit the variables, and may print them.
pub(crate) fn in_variables(all: impl Iterator<Item = (String, String)>) -> Vec<String> {
    let mut found = Vec::new();
    for (name, value) in all {
        found.extend(LOGIN.captures_iter(&value).map(|it| it[1].to_owned()));
        if is_named(&name, &value) && !STAND_IN.is_match(&value) {
            found.push(value);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn sorted(all: Vec<String>) -> Vec<String> {
        BTreeSet::from_iter(all).into_iter().collect()
    }

    #[test]
    fn what_looks_like_a_secret_is_found_and_nothing_else() {
        let file = r#"
ops:
  read: { get: "/kv/{key}?api_key=k%2By&quorum=true", headers: { Authorization: "Bearer abcd1234", X-Api-Key: "${env:KEY}" } }
  write: { put: "/kv?key={key}&token={token}", json: { token: "{token}" }, value: $.token }
launch: { command: "db --data /var/db --auth --password 'two words' --auth-token=t0k --password-file /etc/db1/pw" }
at: "http://me:pa55word@db1:7000/kv"
options: { password: { default: first, about: what to log in with } }
"#;
        assert_eq!(
            sorted(in_yaml(&serde_yaml::from_str(file).unwrap())),
            [
                "Bearer abcd1234",
                "abcd1234",
                "first",
                "k+y",
                "pa55word",
                "t0k",
                "two words"
            ]
        );
    }

    #[test]
    fn a_script_that_reads_its_secret_from_a_variable_has_none() {
        let commands = r#"
- sh -c 'exec db --password="$DB_PASSWORD" --auth-token $TOKEN'
- sh -c 'TOKEN=$OTHER db && [ ${#TOKEN} = 14 ] && redis-cli -a "$1" ping'
- sh -c 'cd /; db --password=plum'
"#;
        let found = in_yaml(&serde_yaml::from_str(commands).unwrap());
        assert_eq!(sorted(found), ["plum"]);
    }

    #[test]
    fn a_program_has_secrets_only_in_its_literals() {
        let program = "PASSWORD = 'hunter-22'\ntoken = fencing_token_of_lock\nask({\"token\": \"fence\"})\nrequirepass 0pen-sesame\n";
        assert_eq!(sorted(in_source(program)), ["0pen-sesame", "hunter-22"]);
    }

    #[test]
    fn a_configuration_file_has_ordinary_words_for_secrets() {
        let file =
            "requirepass tangerine\nDB_PASSWORD=hunter2\nport 7\nmasterauth \"{{ options.pw }}\"\n";
        assert_eq!(sorted(in_settings(file)), ["hunter2", "tangerine"]);
    }

    #[test]
    fn passwords_in_sql_are_found_however_the_statement_is_quoted() {
        let commands = r#"
- psql -c "CREATE USER app PASSWORD 'plum'"
- sh -c "mysql -e \"ALTER USER app IDENTIFIED WITH ed25519 BY 'it''s'\""
- [mysql, -e, "create user app identified by 'fig'; select password from users where name = 'app'"]
- psql -c "ALTER USER app PASSWORD '{{ options.password }}'"
"#;
        let found = in_yaml(&serde_yaml::from_str(commands).unwrap());
        assert_eq!(sorted(found), ["fig", "it's", "plum"]);
    }

    #[test]
    fn the_name_of_a_mounted_file_tells_how_to_read_it() {
        let settings = "# the password is\nrequirepass plum # or none\n";
        for (path, text, found) in [
            ("/etc/db.conf", settings, &["plum"][..]),
            ("/init.sh", settings, &[]),
            ("/db_password.txt", "fig", &["fig"]),
            ("/run/secrets/db", "fig", &["fig"]),
            ("/myid", "fig", &[]),
        ] {
            assert_eq!(sorted(in_mounted(Path::new(path), text)), found, "{path}");
        }
    }

    #[test]
    fn variables_are_secrets_by_their_names_or_as_urls() {
        let all = [("PGPASSWORD", "a"), ("PWD", "/b"), ("DB", "db://u:c@h/")];
        let all = all.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(in_variables(all.into_iter()), ["a", "c"]);
    }
}
