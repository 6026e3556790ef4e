//! Tests registers on a real etcd cluster.

use kit::{Key, Registers};

use crate::members::{client, on_etcd};

#[test]
#[ignore = "needs etcd"]
fn a_read_returns_the_last_write_and_cas_needs_the_expected_value() {
    on_etcd(async |members| {
        let key = Key::Int(1);
        let mut one = client::<workloads::Registers>(members, 0).await;
        let mut other = client::<workloads::Registers>(members, 1).await;
        assert_eq!(one.read(&key).await.unwrap(), None);
        one.write(&key, 3).await.unwrap();
        let written = one.revision();
        assert_eq!(other.read(&key).await.unwrap(), Some(3));
        assert!(written.is_some() && other.revision() >= written);
        assert_eq!(other.cas(&key, 4, 5).await.unwrap(), Some(false));
        assert_eq!(other.cas(&key, 3, 5).await.unwrap(), Some(true));
        assert!(other.revision() > written);
        assert_eq!(one.read(&key).await.unwrap(), Some(5));
    });
}
