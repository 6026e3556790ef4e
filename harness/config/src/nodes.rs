//! Parses nodes as users write them: hosts as `[NAME=][USER@]HOST[:PORT]`, and pods as `NAMESPACE/SELECTOR`.

use std::{fmt, path::PathBuf, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, de};

use crate::Secret;

/// A remote host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct NodeSpec {
    /// The node's short name. Nodes that have no name are called `n1`, `n2` and so on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The host name or address.
    pub host: String,
    /// The SSH port, if it is given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The login name, if it differs from that of the other hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The private key, in place of `cluster.ssh.key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// The key's passphrase, in place of `cluster.ssh.passphrase`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passphrase: Option<Secret>,
    /// The password for logging in, in place of `cluster.ssh.password`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
    /// The password for sudo, in place of `cluster.ssh.sudo_password`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sudo_password: Option<Secret>,
}

impl NodeSpec {
    /// Parses `[NAME=][USER@]HOST[:PORT]`. An IPv6 address must be in brackets.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let bad = |why: &str| {
            format!("{text:?} is not a valid node: {why}; expected [NAME=][USER@]HOST[:PORT]")
        };
        let (name, rest) = match text.split_once('=') {
            Some((name, rest)) => (Some(name), rest),
            None => (None, text),
        };
        let (user, rest) = match rest.rsplit_once('@') {
            Some((user, rest)) => (Some(user), rest),
            None => (None, rest),
        };
        let (host, port) = match rest.strip_prefix('[') {
            Some(v6) => {
                let (host, after) = v6
                    .split_once(']')
                    .ok_or_else(|| bad("a closing bracket is missing"))?;
                (
                    host,
                    after
                        .strip_prefix(':')
                        .or((!after.is_empty()).then_some(after)),
                )
            }
            None => match rest.split_once(':') {
                Some((_, port)) if port.contains(':') => {
                    return Err(bad("an IPv6 address must be in brackets"));
                }
                Some((host, port)) => (host, Some(port)),
                None => (rest, None),
            },
        };
        let port = port
            .map(|port| {
                port.parse()
                    .map_err(|_| bad(&format!("{port:?} is not a valid port")))
            })
            .transpose()?;
        let plain = |s: &str| {
            s.chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_.:%".contains(c))
                && !s.starts_with('-')
        };
        if host.is_empty() || !plain(host) {
            return Err(bad("the host is missing or invalid"));
        }
        for (what, part) in [("name", name), ("user", user)] {
            if part.is_some_and(|p| p.is_empty() || !plain(p)) {
                return Err(bad(&format!(
                    "the {what} may contain only letters, digits, '-', '_' and '.'"
                )));
            }
        }
        let owned = |s: Option<&str>| s.map(str::to_owned);
        Ok(Self {
            name: owned(name),
            host: host.to_owned(),
            port,
            user: owned(user),
            ..Self::default()
        })
    }
}

/// Accepts a string as in `NodeSpec::parse`, or a map of its parts.
impl<'de> Deserialize<'de> for NodeSpec {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Visitor)
    }
}

struct Visitor;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parts {
    name: Option<String>,
    host: String,
    port: Option<u16>,
    user: Option<String>,
    key: Option<PathBuf>,
    passphrase: Option<Secret>,
    password: Option<Secret>,
    sudo_password: Option<Secret>,
}

impl<'de> de::Visitor<'de> for Visitor {
    type Value = NodeSpec;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[NAME=][USER@]HOST[:PORT], or a map with `host`")
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<NodeSpec, E> {
        NodeSpec::parse(text).map_err(E::custom)
    }
    fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<NodeSpec, A::Error> {
        let Parts {
            name,
            host,
            port,
            user,
            key,
            passphrase,
            password,
            sudo_password,
        } = Parts::deserialize(de::value::MapAccessDeserializer::new(map))?;
        // A map allows more characters than the text form does, so that a login name can be `me@example.org`.
        for (key, value) in [
            ("host", Some(&host)),
            ("name", name.as_ref()),
            ("user", user.as_ref()),
        ] {
            if value.is_some_and(|value| value.is_empty() || value.starts_with('-')) {
                return Err(de::Error::custom(format!(
                    "the {key} of a node must not be empty or start with '-'"
                )));
            }
        }
        Ok(NodeSpec {
            name,
            host,
            port,
            user,
            key,
            passphrase,
            password,
            sudo_password,
        })
    }
}

impl fmt::Display for NodeSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(name) = &self.name {
            write!(f, "{name}=")?;
        }
        if let Some(user) = &self.user {
            write!(f, "{user}@")?;
        }
        match self.host.contains(':') {
            true => write!(f, "[{}]", self.host)?,
            false => write!(f, "{}", self.host)?,
        }
        match self.port {
            Some(port) => write!(f, ":{port}"),
            None => Ok(()),
        }
    }
}

/// A selection of Kubernetes pods. Each selected pod is one node of the system under test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodsSpec {
    /// The namespace of the pods.
    pub namespace: String,
    /// The labels of the pods, as `kubectl get pods --selector` takes them.
    pub selector: String,
}

impl FromStr for PodsSpec {
    type Err = String;

    /// Parses `NAMESPACE/SELECTOR`. The selector may contain more slashes, as in `shop/app.kubernetes.io/name=etcd`.
    fn from_str(text: &str) -> Result<Self, String> {
        let bad = |why: &str| {
            format!(
                "{text:?} does not name pods: {why}; expected NAMESPACE/SELECTOR, such as default/app=etcd"
            )
        };
        let (namespace, selector) = text
            .split_once('/')
            .ok_or_else(|| bad("there is no slash"))?;
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if namespace.is_empty() || namespace.starts_with('-') || !namespace.chars().all(plain) {
            return Err(bad(
                "a namespace may contain only lowercase letters, digits and '-'",
            ));
        }
        if selector.trim().is_empty() || selector.contains(char::is_control) {
            return Err(bad("the selector is missing or invalid"));
        }
        Ok(Self {
            namespace: namespace.to_owned(),
            selector: selector.to_owned(),
        })
    }
}

impl<'de> Deserialize<'de> for PodsSpec {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        text.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_have_a_namespace_and_a_selector() {
        let pods: PodsSpec = "shop/app.kubernetes.io/name=etcd,tier in (a, b)"
            .parse()
            .unwrap();
        assert_eq!(pods.namespace, "shop");
        assert_eq!(pods.selector, "app.kubernetes.io/name=etcd,tier in (a, b)");
        for bad in [
            "",
            "app=etcd",
            "app.kubernetes.io/name=etcd",
            "shop/",
            "/app=etcd",
            "-A/app=etcd",
        ] {
            let why = bad.parse::<PodsSpec>().unwrap_err();
            assert!(why.contains("such as default/app=etcd"), "{bad}: {why}");
        }
    }

    fn spec(name: Option<&str>, user: Option<&str>, host: &str, port: Option<u16>) -> NodeSpec {
        let owned = |s: Option<&str>| s.map(str::to_owned);
        NodeSpec {
            name: owned(name),
            host: host.to_owned(),
            port,
            user: owned(user),
            ..NodeSpec::default()
        }
    }

    #[test]
    fn every_part_but_the_host_may_be_left_out() {
        let parse = |s| NodeSpec::parse(s).unwrap();
        assert_eq!(parse("db1"), spec(None, None, "db1", None));
        assert_eq!(
            parse("a=root@db1.example:2222"),
            spec(Some("a"), Some("root"), "db1.example", Some(2222))
        );
        assert_eq!(
            parse("u@[fe80::1%eth0]:23"),
            spec(None, Some("u"), "fe80::1%eth0", Some(23))
        );
        assert_eq!(parse("[::1]"), spec(None, None, "::1", None));
    }

    #[test]
    fn what_is_written_is_read_back() {
        for text in ["n1=u@h:22", "h:1", "n=[::1]:7", "h", "[::1]"] {
            assert_eq!(NodeSpec::parse(text).unwrap().to_string(), text);
        }
    }

    #[test]
    fn an_invalid_node_is_refused_with_the_expected_syntax() {
        for bad in [
            "",
            "a=",
            "@h",
            "h:port",
            "h:99999",
            "::1",
            "[::1",
            "[::1]x",
            "-oProxyCommand=x",
            "h;rm",
        ] {
            let why = NodeSpec::parse(bad).unwrap_err();
            assert!(why.contains("[NAME=][USER@]HOST[:PORT]"), "{bad}: {why}");
        }
    }

    #[test]
    fn a_map_refuses_empty_parts_and_options() {
        let read = |yaml| serde_yaml::from_str::<NodeSpec>(yaml);
        for bad in [
            "host: ''",
            "host: -oProxyCommand=x",
            "{ host: h, name: '' }",
        ] {
            let why = read(bad).unwrap_err().to_string();
            assert!(why.contains("must not be empty"), "{bad}: {why}");
        }
        let good = read("{ host: h, user: me@example.org }").unwrap();
        assert_eq!(good, spec(None, Some("me@example.org"), "h", None));
    }
}
