//! Tests roles in the containers of a Compose file: an adapter's, and those that companions get.

mod nightly {
    use crate::containers::images::{read, with_images};

    const ADAPTER: &str = r#"
adapter: kv
ops:
  read:  { get: "/v2/keys/{key}?quorum=true", value: "$.node.value", absent: { when: "$.errorCode == 100" } }
  write: { put: "/v2/keys/{key}?value={value}" }
roles:
  spare:
    count: 2
    port: 2400
    primary: { get: /v2/stats/self, when: '$.state == "StateLeader"' }
    digest: echo 1 {node}-{port}
  store: { clients: true, port: 2500 }
"#;

    const COMPOSE: &str = r#"
x-etcd: &etcd { image: ./etcd.tar, working_dir: /var/lib/etcd, environment: { ETCD_ENABLE_V2: "true" } }
services:
  side: { <<: *etcd, scale: 2, command: "--listen-client-urls http://0.0.0.0:2400 --advertise-client-urls http://side:2400" }
  store: { <<: *etcd, command: "--listen-client-urls http://0.0.0.0:2500 --advertise-client-urls http://store:2500" }
"#;

    const CONFIG: &str = "
target: kv.yaml
cluster: { compose: compose.yaml, lab: 3, roles: { spare: side } }
run: { time: 8s, rate: 20/s }
schedule: { script: [{ at: 1s, inject: kill@spare.leader, for: 1s }, { at: 5s, inject: partition@store~spare, for: 2s }] }
";

    #[test]
    #[ignore = "needs root, sshd, nft, etcd and docker-compose"]
    fn a_role_without_clients_has_its_leader_struck_and_its_digests_compared() {
        let (shell, _alone) = with_images(&["etcd"]);
        shell.write("compose.yaml", COMPOSE);
        shell.write("schism.yaml", CONFIG);
        shell.write("kv.yaml", &ADAPTER.replace("{node}-", ""));
        shell.judged(&["run"]).code(0).says("2 verified");
        shell.write("kv.yaml", ADAPTER);
        shell.judged(&["run"]).code(1);
        assert!(read(&shell, "verdict.json").contains("spare-2-2400"));
    }

    #[cfg(feature = "redis")]
    #[test]
    #[ignore = "needs root, sshd, nft, Redis and docker-compose"]
    fn two_of_three_sentinels_change_the_leader_in_an_episode() {
        let (shell, _alone) = with_images(&["redis"]);
        shell.write("compose.yaml", include_str!("sentinel.yaml"));
        shell.write("schism.yaml", "{ target: redis, workload: set, cluster: { compose: compose.yaml, lab: 3 }, run: { rate: 20/s, concurrency: 12 }, \
             schedule: { story: [episode plain n1, kill sentinel.one, cut n1, measure n2+n3, episode plain n1, settle] } }");
        // Redis may lose writes in a failover.
        assert!(matches!(shell.judged(&["run"]).code, Some(0 | 1)));
        let story = read(&shell, "story.jsonl");
        let steps = story
            .lines()
            .flat_map(serde_json::from_str::<serde_json::Value>);
        let leaders = Vec::from_iter(steps.filter_map(|it| it.get("leader").cloned()));
        assert!(matches!(&leaders[..], [old, new] if old != new), "{story}");
    }
}
