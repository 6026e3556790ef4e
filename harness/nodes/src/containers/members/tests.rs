use serde_json::{Map, json};

use super::*;

/// Returns a container as `docker inspect` describes it. `line` has the service and the image, and then any of: `9092` for a
/// published port, `+9092` for a port that is only exposed, `exit=0` if the container has ended, and `run=PROGRAM`.
fn container(line: &str) -> Found {
    let words: Vec<&str> = line.split(' ').collect();
    let (service, image) = (words[0], words[1]);
    let value = |key: &str| words.iter().find_map(|word| word.strip_prefix(key));
    let exit: Option<i64> = value("exit=").map(|code| code.parse().unwrap());
    let (mut exposed, mut bindings, mut ports) = (Map::new(), Map::new(), Map::new());
    for word in words[2..].iter().filter(|word| !word.contains('=')) {
        let key = format!("{}/tcp", word.trim_start_matches('+'));
        let places =
            (!word.starts_with('+')).then(|| json!([{ "HostIp": "0.0.0.0", "HostPort": word }]));
        exposed.insert(key.clone(), json!({}));
        bindings.extend(places.clone().map(|places| (key.clone(), places)));
        if exit.is_none() {
            ports.insert(key, json!(places));
        }
    }
    let found = json!({
        "Id": format!("id-of-{service}"),
        "Name": format!("/shop_{service}_1"),
        "Path": "docker-entrypoint.sh",
        "Args": [value("run=").or(image.split(':').next()), "--name", service],
        "State": { "Status": if exit.is_some() { "exited" } else { "running" }, "ExitCode": exit.unwrap_or(0) },
        "Config": {
            "Image": image,
            "ExposedPorts": (!exposed.is_empty()).then_some(exposed),
            "Labels": {
                "com.docker.compose.project": "shop",
                "com.docker.compose.service": service,
                "com.docker.compose.container-number": "1",
            },
        },
        "HostConfig": { "NetworkMode": "shop_default", "PortBindings": bindings },
        "NetworkSettings": { "Ports": ports },
    });
    serde_json::from_value(found).unwrap()
}

/// Chooses among containers that are separated by commas.
fn choice(usual: u16, all: &str) -> Result<Choice, Doubt> {
    let all: Vec<Found> = all.split(", ").map(container).collect();
    Choice::among(&all, usual)
}

/// Checks the members and their ports.
#[track_caller]
fn chooses(usual: u16, all: &str, expected: &str) {
    let choice = choice(usual, all).unwrap();
    let members = choice.members.iter();
    let members = members.map(|found| {
        format!(
            "{}:{}",
            found.node_name(),
            choice.port(found, usual).unwrap()
        )
    });
    assert_eq!(members.collect::<Vec<_>>().join(" "), expected);
}

#[test]
fn members_may_have_ports_of_their_own() {
    chooses(
        9092,
        "b-a broker 9092 29092, b-b broker 9093 29093, b-c broker 9094 29094, zk zk 2181",
        "b-a:9092 b-b:9093 b-c:9094",
    );
    chooses(
        9092,
        "b1 broker 19092 7001, b2 broker 29092 7002, zk zk 2181",
        "b1:19092 b2:29092",
    );
    chooses(
        9092,
        "east broker 9092, north broker 9093, west broker 9094",
        "east:9092 north:9093 west:9094",
    );
    chooses(
        2379,
        "n1 kv:1 2379, n2 kv:2 4001, n3 kv:2 5001",
        "n1:2379 n2:4001 n3:5001",
    );
    chooses(
        5672,
        "q1 mq 5672 15672, q2 mq 15672, q3 mq",
        "q1:5672 q2:5672 q3:5672",
    );
}

#[test]
fn the_members_behind_a_proxy_are_chosen() {
    let plain = "q-a mq, q-b mq, q-c mq, proxy example/proxy 5672 15672";
    chooses(5672, plain, "q-a:5672 q-b:5672 q-c:5672");
    assert_eq!(choice(5672, plain).unwrap().others, ["proxy (a proxy)"]);
    chooses(
        5672,
        "front haproxy:2 5672, q1 mq +5672 15672, q2 mq +5672 15672, web1 app, web2 app",
        "q1:5672 q2:5672",
    );
    chooses(
        2379,
        "lb tools 2379, n1 kv +2379, n2 kv +2381, n3 kv +2383",
        "n1:2379 n2:2381 n3:2383",
    );
    chooses(
        2379,
        "lb tools 2379, n1 kv +2379, n2 kv +2379 +2381, n3 kv +2379 +2383",
        "n1:2379 n2:2381 n3:2383",
    );
}

#[test]
fn a_set_up_container_is_no_member() {
    for last in [
        "kv-init kv exit=0",
        "kv-init kv",
        "joiner kv run=cli exit=0",
        "fill tools exit=0",
    ] {
        let all = format!("kv-a kv, kv-b kv, {last}");
        chooses(6379, &all, "kv-a:6379 kv-b:6379");
        assert!(!choice(6379, &all).unwrap().has_outsider());
    }
    chooses(
        6379,
        "fill kv run=sh exit=0, kv1 kv, kv2 kv, lb kv run=sh 6379",
        "kv1:6379 kv2:6379",
    );
    let early = choice(6379, "kv-a kv, kv-b kv, joiner kv run=cli").unwrap();
    assert!(early.has_outsider());
}

#[test]
fn a_stopped_member_is_no_set_up_container() {
    chooses(6379, "kv1 kv, kv2 kv run=sh exit=0", "kv1:6379 kv2:6379");
    chooses(
        6379,
        "primary kv exit=0, replica kv",
        "primary:6379 replica:6379",
    );
    chooses(6379, "db kv +6379 exit=0, web app", "db:6379");
}

#[test]
fn replicas_need_not_publish_a_port() {
    let primary = "primary shop_primary run=kv 8080";
    let replicas = "replica1 shop_replica1 run=kv +8080, replica2 shop_replica2 run=kv +8080";
    let all = format!("{primary}, {replicas}, cache-replica redis");
    chooses(8080, &all, "primary:8080 replica1:8080 replica2:8080");
}

#[test]
fn other_services_stay_out() {
    chooses(5432, "db pg 5432, web1 app, web2 app, web3 app", "db:5432");
    chooses(
        5432,
        "db pg 5432, shell pg run=sleep, front nginx 80",
        "db:5432",
    );
    chooses(
        6379,
        "r1 kv 6379, r2 kv 6379, s1 kv 26379, s2 kv 26379, s3 kv 26379",
        "r1:6379 r2:6379",
    );
    chooses(9092, "broker mq 9092, controller mq 9093", "broker:9092");
}

#[test]
fn a_file_with_nothing_but_members_is_taken_whole() {
    chooses(2379, "a one 2379, b two 2379", "a:2379 b:2379");
    chooses(2379, "a kv 4001, b kv 4001", "a:4001 b:4001");
    chooses(
        2379,
        "east shop_east run=kv, west shop_west run=kv",
        "east:2379 west:2379",
    );
    chooses(
        80,
        "proxy1 nginx 80, proxy2 nginx 80",
        "proxy1:80 proxy2:80",
    );
}

#[test]
fn in_doubt_the_candidates_are_named() {
    let doubt = choice(5672, "door custom 5672, q1 mq +5672, q2 mq +5672").unwrap_err();
    assert_eq!(
        doubt.candidates(),
        "\n  --docker shop_door_1  (image custom)\n  --docker shop_q1_1 shop_q2_1  (image mq)"
    );
    assert!(choice(5672, "lb nginx 5672, q1 mq, q2 mq, web1 app, web2 app").is_err());
    assert!(choice(6379, "main kv 6379, copy1 kv, copy2 kv").is_err());
}

#[test]
fn one_port_of_several_is_not_guessed() {
    let choice = Choice::named(vec![container("n1 kv 80 81")]);
    let refusal = choice.port(&choice.members[0], 2379).unwrap_err();
    assert!(refusal.contains("80, 81, but not 2379"));
}
