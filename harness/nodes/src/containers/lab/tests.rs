//! Compose files, as either version of `docker compose config` prints them.

use std::time::Duration;

use control::Node;

use super::{network::Network, *};

fn read_as(system: &str, port: u16, members: &[&str], services: &str) -> Result<Project, String> {
    let file = format!(
        "{{ services: {{ {services} }}, secrets: {{ key: {{ file: /etc/passwd }}, far: {{ external: true }}, word: {{ content: hush-hush }} }}, \
           networks: {{ net: {{ ipam: {{ config: [{{ subnet: 172.20.0.0/24 }}] }} }} }} }}"
    );
    let sought = Sought {
        system: system.to_owned(),
        port,
        members: members.iter().map(|it| (*it).to_owned()).collect(),
        ..Sought::default()
    };
    of(&file, &sought)
}

fn of(file: &str, sought: &Sought) -> Result<Project, String> {
    let files = ComposeFiles {
        all: vec!["/My.Shop/compose.yaml".into()],
        unnamed: Vec::new(),
    };
    let mut project = Project::of(&serde_yaml::from_str(file).unwrap(), &files, sought)?;
    project.settle();
    Ok(project)
}

fn whole(file: &str, strikes_disks: bool) -> Project {
    of(
        file,
        &Sought {
            system: "redis".to_owned(),
            port: 6379,
            strikes_disks,
            ..Sought::default()
        },
    )
    .unwrap()
}

fn read(services: &str) -> Project {
    read_as("redis", 6379, &[], services).unwrap()
}

#[test]
fn both_versions_of_compose_say_the_same() {
    let [short, long] = [
        "db: { command: 'db --name \"a b\" $$HOME', environment: { A: 1, B: null }, extra_hosts: ['far:10.0.0.9'], secrets: [key], \
           ports: ['127.0.0.1:7000-7001:6379-6380/tcp', '53:53/udp'], healthcheck: { test: ping, interval: 1m30s }, \
           volumes: ['data:/data:rw', /scratch, '/etc:/conf:ro', '/not/there:/new:rw'], tmpfs: '/run:size=1m' }",
        "db: { command: [db, --name, a b, $$HOME], environment: { A: '1' }, extra_hosts: [far=10.0.0.9], \
           secrets: [{ source: key, target: /run/secrets/key }], healthcheck: { test: [CMD-SHELL, ping], interval: 90s }, \
           ports: [{ target: 6379, published: '7000' }, { target: 6380, published: 7001 }, { target: 53, protocol: udp }], \
           volumes: [{ type: volume, source: data, target: /data }, { type: volume, target: /scratch }, \
             { type: bind, source: /etc, target: /conf, read_only: true }, { type: bind, source: /not/there, target: /new }, \
             { type: tmpfs, target: /run }] }",
    ].map(|it| read(it).parts.remove(0));
    assert_eq!(short.carried.container, long.carried.container);
    for part in [short, long] {
        assert_eq!(
            part.service.ports("ports"),
            [(6379, Some(7000)), (6380, Some(7001))]
        );
        let check = part.health_check().unwrap();
        assert_eq!(
            (check.argv.join(" "), check.patience),
            ("/bin/sh -c ping".to_owned(), Duration::from_secs(270))
        );
        let container = part.carried.container;
        assert_eq!(container.command.unwrap(), ["db", "--name", "a b", "$HOME"]);
        assert_eq!(container.volumes, ["/scratch", "/data", "/new"]);
        assert_eq!(
            Vec::from_iter(container.binds.keys()),
            ["/conf", "/run/secrets/key"]
        );
    }
}

#[test]
fn companions_have_the_roles_of_their_names() {
    let roles = |services: &[&str]| {
        let service = |name: &&str| {
            let flag = if name.starts_with("db") {
                ""
            } else {
                "--sentinel"
            };
            format!("{name}: {{ image: redis, ports: [6379], command: redis-server {flag} }}")
        };
        let layout = read(&Vec::from_iter(services.iter().map(service)).join(", ")).layout();
        Vec::from_iter(
            layout
                .groups()
                .iter()
                .map(|it| format!("{} {}", it.role, it.nodes.join("+"))),
        )
        .join(", ")
    };
    assert_eq!(roles(&["db1", "db2"]), "");
    assert_eq!(
        roles(&["db1", "db2", "eye-1", "eye-2"]),
        "db n1+n2, eye n3+n4"
    );
    assert_eq!(
        roles(&["db-main", "db-spare", "leader"]),
        "member n1+n2, companion n3"
    );
}

#[test]
fn each_service_gets_its_role() {
    for (system, port, services, cast) in [
        (
            "redis",
            6379,
            "main: { image: redis, ports: [6379] }, replica: { image: redis, command: redis-server, depends_on: [main] }, \
           watch: { image: redis, command: redis-server s.conf --sentinel, ports: [26379], scale: 2 }, ui: { image: redis-commander, ports: [80] }, \
           debug: { image: redis, profiles: [debug] }",
            "members: n1 is main:6379, n2 is replica:6379; companions: n3 is watch-1, n4 is watch-2; running beside them: ui",
        ),
        (
            "redis",
            6379,
            "a: { image: redis, ports: [6379] }, b: { image: redis, ports: [6379], command: sh -c 'cp /s /t; exec redis-sentinel /t' }, \
           witness: { image: other, command: valkey-server --port 7001 --replicaof a 6379 }, far: { image: other, command: valkey-server --port 7500 }",
            "members: n1 is a:6379, n2 is witness:7001; companions: n3 is b, n4 is far",
        ),
        (
            "redis",
            6379,
            "eye: { image: redis, ports: [6379], command: redis-server s --sentinel }, store: { image: own, command: redis-server --port 7000 }",
            "members: n1 is store:7000; companions: n2 is eye",
        ),
        (
            "redis",
            6379,
            "f0: { image: own }, f1: { image: own }, load: { image: own, entrypoint: [sleep, infinity], depends_on: [f0, f1] }",
            "members: n1 is f0:6379, n2 is f1:6379; running beside them: load",
        ),
        (
            "kv",
            8080,
            "east: { build: ., command: [a] }, west: { build: ., command: [b] }, north: { build: ., command: [c] }, site: { build: site }",
            "members: n1 is east:8080, n2 is west:8080, n3 is north:8080; running beside them: site",
        ),
        (
            "kv",
            8080,
            "primary: { build: ., ports: ['18080:8080'] }, replica1: { build: . }, replica2: { build: . }, site: { build: site }",
            "members: n1 is primary:8080, n2 is replica1:8080, n3 is replica2:8080; running beside them: site",
        ),
        (
            "patroni",
            5432,
            "etcd1: { image: patroni, command: etcd }, etcd2: { image: patroni, command: etcd }, haproxy: { image: patroni, ports: [5000] }, \
           patroni1: { image: patroni }, patroni2: { image: patroni }",
            "members: n1 is patroni1:5432, n2 is patroni2:5432; companions: n3 is etcd1, n4 is etcd2; running beside them: haproxy",
        ),
        (
            "kafka",
            9092,
            "meta: { image: keeper }, b1: { image: kafka, environment: { META: 'meta:2181' } }, b2: { image: kafka, depends_on: { keys: { condition: service_completed_successfully } } }, keys: { image: tool }",
            "members: n1 is b1:9092, n2 is b2:9092; companions: n3 is meta; set-up: keys",
        ),
        (
            "mongodb",
            27017,
            "m1: { image: mongo, command: --port 30001 }, m2: { image: mongo, command: --port=30002 }, m-init: { image: mongo }",
            "members: n1 is m1:30001, n2 is m2:30002; set-up: m-init",
        ),
    ] {
        assert_eq!(
            read_as(system, port, &[], services)
                .unwrap()
                .cast()
                .join("; "),
            cast
        );
    }
    let named = read_as(
        "redis",
        6379,
        &["b:7000"],
        "a: { image: redis, ports: [6379] }, b: { image: other }",
    );
    assert_eq!(
        named.unwrap().cast(),
        ["members: n1 is b:7000", "running beside them: a"]
    );
}

#[test]
fn what_a_lab_cannot_do_is_refused_or_named() {
    let project = read(
        "db: { image: redis, ports: [6379], volumes: ['/dev/null:/x'], secrets: [far], deploy: { replicas: 1, resources: { limits: { cpus: 1 } } } }, \
         app: { image: app, network_mode: host }, web: { image: web, depends_on: [app] }",
    );
    let lost = project.lost().unwrap();
    for part in [
        "deploy.resources.limits.cpus (db)",
        "secrets: far",
        "the mount of /dev/null",
        "the service app (network_mode: host",
        "web (it waits for app)",
    ] {
        assert!(lost.contains(part), "{lost}");
    }
    for (members, services, why) in [
        (
            &[][..],
            "db: { image: redis, depends_on: [db] }",
            "waits for itself",
        ),
        (&[], "db: { image: redis, scale: 0 }", "it has 0 containers"),
        (
            &["bd"],
            "db: { image: redis }",
            "there is no service bd; it has db",
        ),
        (&["db:x"], "db: { image: redis }", "is no port"),
    ] {
        let said = read_as("redis", 6379, members, services).err().unwrap();
        assert!(said.contains(why), "{said}");
    }
    let project = read(
        "a1: { image: redis, network_mode: host }, \
         a2: { image: redis, depends_on: { a1: { condition: service_healthy } }, networks: { net: { ipv4_address: 10.77.0.9 } } }",
    );
    assert_eq!(project.parts[0].carried.lost, ["network_mode"]);
    let second = &project.parts[1];
    assert_eq!(second.service.dependencies()["a1"], Condition::Started);
    assert_eq!(
        (second.addresses[0].octets(), second.carried.lost.len()),
        ([172, 20, 0, 2], 2)
    );
}

#[test]
fn data_is_on_the_disk_of_its_member_unless_others_use_it_at_the_same_time() {
    let project = read(
        "db1: { image: redis, volumes: ['own:/own', 'both:/both', 'kept:/kept', '/no/keys/a:/key:ro'], depends_on: { init: { condition: service_completed_successfully } } }, \
         db2: { image: redis, volumes: ['both:/both:ro'] }, init: { image: tool, volumes: ['own:/own', '/no/keys:/keys'] }, backup: { image: tool, volumes: ['kept:/kept'] }",
    );
    let [one, two, init, _] = &project.parts[..] else {
        panic!()
    };
    let bound = |part: &Part, path: &str| part.carried.container.binds[path].clone();
    assert!(
        bound(one, "/both").starts_with(image::SHARED)
            && bound(one, "/both") == bound(two, "/both")
    );
    assert!(bound(one, "/own").starts_with(&one.carried.container.data));
    assert_eq!(
        one.supply.taken,
        [
            (bound(one, "/own"), bound(init, "/own")),
            (bound(one, "/key"), bound(init, "/keys") + "/a")
        ]
    );
    assert_eq!(one.carried.container.volumes, ["/kept"]);
    assert!(
        project
            .lost()
            .unwrap()
            .contains("the sharing of /kept (backup)")
    );
}

#[test]
fn replicas_have_names_of_their_own_and_share_that_of_their_service() {
    let project = read(
        "db: { image: redis, scale: 2, networks: [net], links: ['n1:far'] }, n1: { image: x, networks: { net: { ipv4_address: 172.20.0.2, aliases: [near] } } }",
    );
    let nodes: Vec<Node> = registry::placeholders(3);
    let network = Network {
        all: project.parts.iter().zip(&nodes).collect(),
        clients: "10.77.0.254",
    };
    let container = network.container(network.all[1]);
    for (name, at) in [
        ("db", "172.20.0.3 172.20.0.4"),
        ("myshop-db-1", "172.20.0.3"),
        ("far", "172.20.0.2"),
        ("near", "172.20.0.2"),
    ] {
        assert_eq!(container.hosts[name], at);
    }
    let file = container.hosts_file("10.77.0.1 n1\n10.77.0.2 n2");
    assert!(
        file.starts_with("172.20.0.4 myshop-db-2\n")
            && file.ends_with(" n2\n")
            && !file.contains("10.77.0.1 "),
        "{file}"
    );
}

#[test]
fn clients_log_in_as_the_file_says() {
    for (system, service, user, password) in [
        (
            "postgres",
            "environment: { POSTGRES_USER: me, POSTGRES_PASSWORD: hush-hush }",
            Some("me"),
            Some("hush-hush"),
        ),
        (
            "postgres",
            "environment: { POSTGRES_PASSWORD_FILE: /run/secrets/word }, secrets: [word]",
            Some("postgres"),
            Some("hush-hush"),
        ),
        (
            "postgres",
            "environment: { OTHER_PASSWORD: no }",
            Some("postgres"),
            None,
        ),
        #[cfg(feature = "all")]
        (
            "redis",
            "command: redis-server --requirepass hush-hush --save 1",
            None,
            Some("hush-hush"),
        ),
        #[cfg(feature = "all")]
        (
            "redis",
            "command: sh -c 'redis-server --requirepass $$REDIS_PASSWORD', environment: { REDIS_PASSWORD: hush-hush }",
            None,
            Some("hush-hush"),
        ),
        #[cfg(feature = "all")]
        (
            "mysql",
            "environment: { MYSQL_ROOT_PASSWORD_FILE: /run/secrets/word }, secrets: [word]",
            Some("root"),
            Some("hush-hush"),
        ),
        #[cfg(feature = "all")]
        ("mongodb", "environment: { OTHER_PASSWORD: no }", None, None),
    ] {
        let mut target = TargetConfig::default();
        system.clone_into(&mut target.adapter);
        read(&format!("db: {{ image: db, {service} }}")).complete(&mut target);
        assert_eq!(
            (
                target.login.user.as_deref(),
                target.login.found.as_ref().map(|it| it.reveal())
            ),
            (user, password),
            "{service}"
        );
    }
}

#[test]
fn an_option_follows_from_the_file_unless_the_user_has_set_it() {
    let shop = "environment: { POSTGRES_DB: shop }";
    // The variable of the system's own client counts before the file.
    let database = std::env::var_os("PGDATABASE").map_or("shop", |_| "");
    for (system, service, option, chosen, expected) in [
        ("postgres", shop, "database", None, database),
        ("postgres", shop, "database", Some("mine"), "mine"),
        ("postgres", "environment: { A: b }", "database", None, ""),
        #[cfg(feature = "all")]
        (
            "redis",
            "command: redis-server --cluster-enabled yes",
            "topology",
            None,
            "cluster",
        ),
        #[cfg(feature = "all")]
        (
            "redis",
            "command: redis-server --cluster-enabled yes",
            "topology",
            Some("redlock"),
            "redlock",
        ),
    ] {
        let mut target = TargetConfig::default();
        system.clone_into(&mut target.adapter);
        target.options = registry::find(system).unwrap().default_options();
        target
            .options
            .extend(chosen.map(|it| (option.into(), it.into())));
        read(&format!("db: {{ image: db, {service} }}")).complete(&mut target);
        assert_eq!(target.options[option], expected, "{service}");
    }
}

#[test]
fn a_key_is_named_at_any_depth_unless_it_is_carried_over() {
    let project = whole(
        "{ x-own: 1, new: { deep: 1 }, networks: { n: { internal: true, driver: bridge } }, configs: { c: { content: a }, f: { file: /etc/passwd } }, \
           volumes: { ram: { driver_opts: { type: tmpfs, o: size=1m } }, nfs: { driver: far, driver_opts: { type: nfs } } }, \
           services: { db: { image: redis, x-own: 1, environment: { a.b: c }, healthcheck: { test: [CMD, a], new: [{ deep: 1 }] }, tmpfs: '/t:noexec', \
             configs: [{ source: c, mode: '0400', uid: '7' }, { source: c, target: /d, mode: 256 }, { source: f, gid: '7' }], \
             volumes: ['ram:/ram', 'nfs:/nfs:ro,nocopy', { type: bind, source: /no, target: /b, bind: { propagation: shared } }] } } }",
        false,
    );
    assert_eq!(
        BTreeSet::from_iter(project.left_out.iter().map(String::as_str)),
        ["networks.n.internal", "new.deep", "volumes.nfs.driver"].into()
    );
    let Carried {
        container,
        mounts,
        lost,
    } = &project.parts[0].carried;
    assert_eq!(
        *lost,
        [
            "tmpfs.noexec",
            "volumes.ram.driver_opts.o.size",
            "volumes.nocopy",
            "volumes.nfs.driver_opts.type",
            "configs.gid",
            "healthcheck.new.deep",
            "volumes.bind.propagation"
        ]
    );
    assert_eq!(container.tmpfs, ["/t", "/ram"]);
    assert_eq!(container.read_only, ["/nfs"]);
    for access in [[0o400, 7, 0], [0o400, 0, 0]] {
        assert!(
            mounts
                .iter()
                .any(|it| it.from == Source::Text("a".to_owned(), access))
        );
    }
}

#[test]
fn subpaths_are_apart_and_lie_within_their_volume() {
    let members = String::from_iter([1, 2].map(|n| format!("db{n}: {{ image: redis, volumes: [{{ source: all, target: /data, volume: {{ subpath: p{n} }} }}] }}, ")));
    assert!(
        read(&members)
            .parts
            .iter()
            .all(|it| it.carried.container.volumes == ["/data"])
    );
    let project = read(&(members + "init: { image: tool, volumes: ['all:/data'] }"));
    let [one, two, all] =
        [0, 1, 2].map(|it| project.parts[it].carried.container.binds["/data"].clone());
    assert_eq!([one, two], [format!("{all}/p1"), format!("{all}/p2")]);
}

#[test]
fn disk_faults_get_a_shared_volume_only_if_it_has_the_data() {
    let file = "services: { db: { image: redis, scale: 2, command: redis-server --dir /srv/a, volumes: ['all:/srv', 'keys:/keys'] } }";
    for (strikes_disks, shared) in [(false, &["/keys", "/srv"][..]), (true, &["/keys"])] {
        let project = whole(file, strikes_disks);
        assert_eq!(project.lost().is_some(), strikes_disks);
        for part in project.parts {
            assert_eq!(
                Vec::from_iter(part.carried.container.binds.keys().map(String::as_str)),
                shared
            );
        }
    }
}

#[test]
fn volumes_from_passes_volumes_on() {
    let file = "services: { db: { image: redis, volumes_from: ['service:b:rw', 'c:ro', 'container:far'] }, \
                a: { image: redis, command: 'true', volumes: [/data] }, b: { image: x, volumes_from: [a] }, c: { image: x, volumes: [/conf] } }";
    let bound =
        |project: &Project, at: usize| project.parts[at].carried.container.binds["/data"].clone();
    let project = whole(file, false);
    assert_eq!(bound(&project, 0), bound(&project, 1));
    assert_eq!(project.parts[0].carried.container.read_only, ["/conf"]);
    assert_eq!(
        project.parts[0].carried.lost,
        ["volumes_from: container:far"]
    );
    let project = whole(file, true);
    assert_eq!(
        project.parts[0].supply.taken,
        [(bound(&project, 0), bound(&project, 1))]
    );
}

#[test]
fn only_what_the_file_leaves_open_is_asked() {
    let project = read(
        "a: { image: redis, ports: [6379], command: redis-server, depends_on: [used] }, b: { image: redis, ports: [6379], command: /start }, \
         c: { image: own, volumes: ['c:/c'] }, used: { image: redis, command: redis-server --port 7500 }, shop: { image: shop }",
    );
    assert_eq!(project.doubtful(), ["b", "c"]);
    assert!(read("db: { image: own, scale: 3 }").doubtful().is_empty());
}
