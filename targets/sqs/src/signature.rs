//! Signs requests with AWS Signature Version 4 (AWS documentation, "Create a signed AWS API request").
//!
//! SQS needs only the simplest form: each request is a `POST` to `/` without a query. Implementing this form takes less code than
//! using the crate `aws-sigv4`, which would also add a dozen crates to the build.

use std::{collections::BTreeMap, fmt::Write as _};

use chrono::{DateTime, Utc};
use control::Password;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::{Digest as _, Sha256};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

/// The credentials for AWS, and the region and the service for which requests are signed.
#[derive(Debug, Clone)]
pub(crate) struct Signer {
    /// The access key ID, which is not secret.
    pub(crate) id: String,
    pub(crate) secret: Password,
    /// The session token of temporary credentials.
    pub(crate) token: Option<Password>,
    pub(crate) region: String,
    pub(crate) service: &'static str,
}

impl Signer {
    /// Signs a request with the given headers and body, and returns the headers to add to the request. The names in `headers` must
    /// be lowercase.
    pub(crate) fn sign(
        &self,
        headers: &[(&'static str, &str)],
        body: &str,
        now: DateTime<Utc>,
    ) -> Vec<(&'static str, String)> {
        let (time, date) = (now.format("%Y%m%dT%H%M%SZ"), now.format("%Y%m%d"));
        let mut added = vec![("x-amz-date", time.to_string())];
        if let Some(token) = &self.token {
            added.push(("x-amz-security-token", token.reveal().to_owned()));
        }
        let own = added.iter().map(|(name, value)| (*name, value.as_str()));
        let all: BTreeMap<&str, &str> = headers.iter().copied().chain(own).collect();
        let names: Vec<&str> = all.keys().copied().collect();
        let names = names.join(";");

        let mut request = "POST\n/\n\n".to_owned();
        for (name, value) in &all {
            request.push_str(&format!("{name}:{}\n", value.trim()));
        }
        request.push_str(&format!("\n{names}\n{}", hash(body)));

        let (region, service) = (&self.region, self.service);
        let scope = format!("{date}/{region}/{service}/aws4_request");
        let text = format!("{ALGORITHM}\n{time}\n{scope}\n{}", hash(&request));
        let first = format!("AWS4{}", self.secret.reveal()).into_bytes();
        let key = scope
            .split('/')
            .fold(first, |key, part| authenticate(&key, part));
        let signature = hexadecimal(&authenticate(&key, &text));
        let authorization = format!(
            "{ALGORITHM} Credential={}/{scope}, SignedHeaders={names}, Signature={signature}",
            self.id
        );
        added.push(("authorization", authorization));
        added
    }
}

fn hash(text: &str) -> String {
    hexadecimal(&Sha256::digest(text))
}

fn authenticate(key: &[u8], text: &str) -> Vec<u8> {
    let mut code = Hmac::<Sha256>::new_from_slice(key).expect("a key may have any length");
    code.update(text.as_bytes());
    code.finalize().into_bytes().to_vec()
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        // Writing to a string cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The session token in the test suite of AWS.
    const TOKEN: &str = "AQoDYXdzEPT//////////wEXAMPLEtc764bNrC9SAPBSM22wDOk4x4HIZ8j4FZTwdQWLWsKWHGBuFqwAeMicRXmxfpSPfIeoIYRqTflfKD8YUuwthAx7mSEI/qkPpKPi/kMcGdQrmGdeehM4IC1NtBmUpp2wUE8phUZampKsburEDy0KPkyQDYwT7WZ0wq5VSXDvp75YU9HFvlRd8Tx6q6fE8YQcHNVXAkiY9q6d+xo0rKwT38xVqr7ZD0u0iPPkUL64lIZbqBAz+scqKmlzm8FDrypNC9Yjc8fPOLn9FX9KSYvKTr4rvx3iSIlTJabIQwj2ICCR/oLxBA==";
    const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

    /// Signs three requests from the "Signature Version 4 Test Suite", and compares the signatures with those that AWS published.
    #[test]
    fn signatures_are_those_of_the_published_test_suite() {
        for (name, token, headers, body, signed, signature) in [
            (
                "post-vanilla",
                None,
                &[][..],
                "",
                "host;x-amz-date",
                "5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b",
            ),
            (
                "post-x-www-form-urlencoded",
                None,
                &[FORM],
                "Param1=value1",
                "content-type;host;x-amz-date",
                "ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a",
            ),
            (
                "post-sts-header-before",
                Some(TOKEN),
                &[],
                "",
                "host;x-amz-date;x-amz-security-token",
                "85d96828115b5dc0cfc3bd16ad9e210dd772bbebba041836c64533a82be05ead",
            ),
        ] {
            let signer = Signer {
                id: "AKIDEXAMPLE".to_owned(),
                secret: Password::new("wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"),
                token: token.map(Password::new),
                region: "us-east-1".to_owned(),
                service: "service",
            };
            let now = "2015-08-30T12:36:00Z".parse().unwrap();
            let host = ("host", "example.amazonaws.com");
            let headers: Vec<_> = headers.iter().copied().chain([host]).collect();
            let added = signer.sign(&headers, body, now);
            let expected = format!(
                "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, SignedHeaders={signed}, \
                 Signature={signature}"
            );
            assert_eq!(added.last(), Some(&("authorization", expected)), "{name}");
            assert_eq!(added[0], ("x-amz-date", "20150830T123600Z".to_owned()));
            assert!(!format!("{signer:?}").contains("wJalr"), "{signer:?}");
        }
    }
}
