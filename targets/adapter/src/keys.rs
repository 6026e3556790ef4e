//! Lists the maps of an adapter's file for its reference. Their keys and descriptions are the fields and comments of the types that read them.

use files::Keys;

/// Returns the keys of each map, under a title.
pub fn keys() -> Vec<(&'static str, Keys)> {
    vec![
        ("The top level", Keys::of::<crate::file::Section>()),
        ("A request", Keys::of::<crate::ops::RequestSection>()),
        (
            "transaction",
            Keys::of::<crate::ops::transaction::Section>(),
        ),
        ("A workload", Keys::of::<workloads::own::Declaration>()),
        ("A function", Keys::of::<workloads::own::Function>()),
        ("outcomes", Keys::of::<crate::rules::OutcomesSection>()),
        (
            "outcomes beside client",
            Keys::of::<crate::driver_ref::Rules>(),
        ),
        (
            "A rule about the body",
            Keys::of::<crate::rules::BodyRule>(),
        ),
        ("An option", Keys::of::<crate::options::Declared>()),
        ("launch", Keys::of::<crate::launch::Launch>()),
        ("A file", Keys::of::<crate::shipment::FileSection>()),
        ("release", Keys::of::<crate::release::ReleaseSection>()),
        ("A package", Keys::of::<crate::release::Package>()),
        ("A tiny value", Keys::of::<crate::release::TinySection>()),
        ("primary", Keys::of::<crate::primary::PrimarySection>()),
        ("A role", Keys::of::<crate::roles::Role>()),
        (
            "An admin operation",
            Keys::of::<crate::operations::ChoreSection>(),
        ),
        (
            "membership",
            Keys::of::<crate::operations::MembershipSection>(),
        ),
        ("An expected failure", Keys::of::<control::Excuse>()),
    ]
}
