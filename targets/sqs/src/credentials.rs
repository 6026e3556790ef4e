//! Finds the credentials for AWS, in the settings of the run or in the environment variables that AWS's own tools read.

use control::Password;
use kit::Login;

use crate::signature::Signer;

/// The region to use in requests to a server that has no region of its own, such as ElasticMQ.
const ANY: &str = "us-east-1";

/// Returns whether this host name belongs to one of Amazon's servers.
pub(crate) fn is_amazon(host: &str) -> bool {
    let ends = [
        ".amazonaws.com",
        ".amazonaws.com.cn",
        ".api.aws",
        ".api.amazonwebservices.com.cn",
    ];
    ends.iter().any(|end| host.ends_with(end))
}

/// Returns the signer for requests to this host. Without credentials, returns an error for Amazon's servers, and `None` for any
/// other host. Every error says which setting is missing. `variable` reads an environment variable.
pub(crate) fn signer(
    host: &str,
    login: &Login,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<Signer>, String> {
    let said = |name| variable(name).filter(|text| !text.is_empty());
    let (id, secret, token) = match (&login.user, &login.password) {
        // The run has credentials of its own. Ignore those in the environment, including the session token, because they may
        // belong to somebody else.
        (Some(id), Some(secret)) => (Some(id.clone()), Some(secret.clone()), None),
        (None, None) => (
            said("AWS_ACCESS_KEY_ID"),
            said("AWS_SECRET_ACCESS_KEY").map(Password::new),
            said("AWS_SESSION_TOKEN").map(Password::new),
        ),
        _ => return Err("user, password: either both or neither must be set".to_owned()),
    };
    let (Some(id), Some(secret)) = (id, secret) else {
        return match is_amazon(host) {
            true => Err(
                "Amazon requires credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                    .to_owned(),
            ),
            false => Ok(None),
        };
    };
    let region = region(host)
        .or_else(|| said("AWS_REGION"))
        .or_else(|| said("AWS_DEFAULT_REGION"));
    if region.is_none() && is_amazon(host) {
        return Err(format!("the region of {host} is not known: set AWS_REGION"));
    }
    Ok(Some(Signer {
        id,
        secret,
        token,
        region: region.unwrap_or_else(|| ANY.to_owned()),
        service: "sqs",
    }))
}

/// Extracts the region from the host name of an Amazon server: `eu-west-1` from `sqs.eu-west-1.amazonaws.com`.
fn region(host: &str) -> Option<String> {
    if !is_amazon(host) {
        return None;
    }
    let mut parts = host.split('.');
    parts.find(|part| ["sqs", "sqs-fips"].contains(part))?;
    let region = parts.next()?;
    // In `sqs.amazonaws.com`, there is no region.
    region.contains('-').then(|| region.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMAZON: &str = "sqs.eu-west-1.amazonaws.com";

    fn variables(all: &[(&str, &str)], host: &str) -> Result<Option<Signer>, String> {
        let read = |name: &str| {
            let found = all.iter().find(|(known, _)| *known == name);
            found.map(|(_, value)| (*value).to_owned())
        };
        signer(host, &Login::default(), read)
    }

    #[test]
    fn the_region_is_in_the_name_of_the_server() {
        for (host, expected) in [
            (AMAZON, Some("eu-west-1")),
            ("sqs-fips.us-east-2.amazonaws.com", Some("us-east-2")),
            ("sqs.cn-north-1.amazonaws.com.cn", Some("cn-north-1")),
            ("sqs.eu-west-1.api.aws", Some("eu-west-1")),
            (
                "vpce-0a-1b.sqs.eu-west-1.vpce.amazonaws.com",
                Some("eu-west-1"),
            ),
            ("sqs.amazonaws.com", None),
            ("sqs.my-company.example", None),
            ("localhost", None),
        ] {
            assert_eq!(region(host).as_deref(), expected, "{host}");
        }
    }

    #[test]
    fn amazon_needs_credentials_and_elasticmq_does_not() {
        let id = ("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE");
        let secret = ("AWS_SECRET_ACCESS_KEY", "sesame");
        let token = ("AWS_SESSION_TOKEN", "for an hour");
        assert!(variables(&[], "localhost").unwrap().is_none());
        for too_few in [&[][..], &[id], &[id, ("AWS_SECRET_ACCESS_KEY", "")]] {
            let error = variables(too_few, AMAZON).unwrap_err();
            assert!(error.contains("AWS_SECRET_ACCESS_KEY"), "{error}");
        }
        let signer = variables(&[id, secret, token], AMAZON).unwrap().unwrap();
        assert_eq!((&signer.id[..], &signer.region[..]), (id.1, "eu-west-1"));
        assert_eq!(
            signer.token.map(|t| t.reveal().to_owned()).as_deref(),
            Some(token.1)
        );
        let signer = variables(&[id, secret], "localhost").unwrap().unwrap();
        assert_eq!(signer.region, ANY);
    }

    #[test]
    fn credentials_of_the_run_are_not_mixed_with_those_of_the_environment() {
        let mut login = Login {
            user: Some("AKIDOTHER".to_owned()),
            ..Login::default()
        };
        let other = |_: &str| Some("other".to_owned());
        assert!(signer(AMAZON, &login, other).is_err());
        login.password = Some(Password::new("sesame"));
        let signer = signer(AMAZON, &login, other).unwrap().unwrap();
        assert_eq!(
            (&signer.id[..], signer.secret.reveal()),
            ("AKIDOTHER", "sesame")
        );
        assert!(signer.token.is_none());
    }
}
