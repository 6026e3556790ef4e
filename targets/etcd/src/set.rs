//! The set workload on etcd. Each element is stored as a separate etcd key. That key ends in `SET/ELEMENT`: the name of the set,
//! a slash, and the element.

use kit::{Key, Set};

use crate::{
    client::EtcdClient,
    errors::EtcdError,
    requests::{entries, get_all, integer},
};

impl Set for EtcdClient {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), EtcdError> {
        let path = self.path(format_args!("{set}/{element}"));
        Ok(self.put(&path, "").await?)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, EtcdError> {
        let prefix = self.path(format_args!("{set}/"));
        let asked = get_all(&prefix, self.serializable);
        let found = entries(&self.ask("kv/range", &asked).await?)?;
        let elements = found.iter().map(|entry| {
            let name = entry.key.strip_prefix(&prefix);
            let element = name.and_then(integer).filter(|_| entry.value.is_empty());
            element.ok_or_else(|| entry.corrupt().into())
        });
        elements.collect()
    }
}
