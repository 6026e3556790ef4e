//! Asks a Kafka cluster which version of each feature it uses.

use krafka::{Kafka as Connection, KrafkaError, admin::DescribeFeaturesOptions};

/// Returns the version of a feature, such as `metadata.version`, that all servers use. Returns 0 if they do not have the feature.
pub(crate) async fn version(connection: &Connection, feature: &str) -> Result<i16, KrafkaError> {
    let admin = connection.admin();
    let all = admin.describe_features(DescribeFeaturesOptions::default());
    let all = all.await?.finalized;
    let used = all.iter().find(|other| other.name == feature);
    Ok(used.map_or(0, |used| used.max_version_level))
}
