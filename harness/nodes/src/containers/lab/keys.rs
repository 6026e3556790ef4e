//! Lists the keys of a Compose file that a lab carries over. Every other key, at any depth, is named as left out.

use serde_json::Value;

/// The paths within a service. `*` is any name or item, `**` all below, and `|` separates alternatives. After `=` are the only values that
/// are carried over. A scalar above the end of a path is its short form, whose reader names the options that it drops.
pub(super) const OF_SERVICE: &[&str] = &[
    "container_name|domainname|hostname|image|restart|scale|stop_signal|user|working_dir",
    "build|command|entrypoint|environment|expose|extra_hosts|links|profiles|tmpfs|volumes_from.**",
    "configs|secrets.*.source|target|mode|uid|gid",
    "depends_on.*.condition|required",
    "depends_on.*.restart=false",
    "deploy.mode=replicated",
    "deploy.replicas",
    "deploy.restart_policy.condition",
    "healthcheck.disable|interval|retries|start_period|timeout",
    "healthcheck.test.*",
    "init|privileged|read_only|stdin_open|tty=false",
    "networks.*.aliases.*",
    "networks.*.ipv4_address",
    "post_start.*.command|environment.**",
    "post_start.*.privileged|user|working_dir",
    "ports.*.published|target",
    "ports.*.host_ip=127.0.0.1|0.0.0.0",
    "ports.*.mode=ingress|host",
    "ports.*.protocol=tcp",
    "volumes.*.read_only|source|target",
    "volumes.*.type=bind|tmpfs|volume",
    "volumes.*.bind.create_host_path=true",
    "volumes.*.volume.subpath",
];

/// The paths within the whole file. The options of a volume's driver are judged where it is mounted.
pub(super) const OF_FILE: &[&str] = &[
    "name|version",
    "services.**",
    "configs|secrets.*.content|environment|file|name",
    "networks.*.driver=bridge",
    "networks.*.ipam.config.0.subnet",
    "networks.*.ipam.driver=default",
    "networks|volumes.*.name",
    "configs|networks|secrets|volumes.*.external=false",
    "volumes.*.driver=local",
    "volumes.*.driver_opts.**",
];

/// Returns the paths in a value that are not `carried`. They have no values, which may be secrets.
pub(super) fn left_out(value: &Value, carried: &[&str]) -> Vec<String> {
    let below = |key: &str, value| {
        let rest = Vec::from_iter(carried.iter().filter_map(|path| {
            let (first, rest) = path.split_at(path.find(['.', '=']).unwrap_or(path.len()));
            first
                .split('|')
                .any(|it| it == key || it == "*")
                .then(|| rest.trim_start_matches('.'))
        }));
        // Compose itself ignores extensions.
        if rest.is_empty() && key.starts_with("x-") {
            Vec::new()
        } else {
            left_out(value, &rest)
        }
    };
    match value {
        _ if carried.contains(&"**") => Vec::new(),
        Value::Null => Vec::new(),
        Value::Object(map) => map
            .iter()
            .flat_map(|(key, it)| {
                below(key, it)
                    .into_iter()
                    .map(move |rest| format!("{key}.{rest}").trim_end_matches('.').to_owned())
            })
            .collect(),
        Value::Array(all) => all
            .iter()
            .enumerate()
            .flat_map(|(at, it)| below(&at.to_string(), it))
            .collect(),
        scalar => {
            let text = scalar
                .as_str()
                .map_or_else(|| scalar.to_string(), str::to_owned);
            let fits = |rest: &&str| {
                rest.strip_prefix('=')
                    .is_none_or(|all| all.split('|').any(|it| it == text))
            };
            Vec::from_iter((!carried.iter().any(fits)).then(String::new))
        }
    }
}
