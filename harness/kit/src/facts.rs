//! What a target knows about the container images of its system.

/// Returns the value that follows a pattern in the variables, the command or the files of a container.
pub type Stated<'a> = &'a dyn Fn(&str) -> Option<String>;

/// How the system's container images are told what its clients must know.
#[derive(Debug, Clone, Copy)]
pub struct ImageSettings {
    /// The pattern before the user's name.
    pub user: &'static str,
    /// The pattern before the password.
    pub password: &'static str,
    /// The user of an image that is told none.
    pub default_user: Option<&'static str>,
    /// The variables of the system's own client that name the user. If one is set, it counts instead.
    pub user_variables: &'static [&'static str],
    /// The same for the password.
    pub password_variables: &'static [&'static str],
    /// Returns an option of the target that follows from the settings, with its value.
    pub option: fn(Stated<'_>) -> Option<(&'static str, String)>,
}

impl ImageSettings {
    /// Returns the settings of images that are told only a login, after these patterns.
    pub const fn login(user: &'static str, password: &'static str) -> Self {
        Self {
            user,
            password,
            default_user: None,
            user_variables: &[],
            password_variables: &[],
            option: |_| None,
        }
    }
}
