//! Tests the installation of packages on a node. During an installation, schism uses `policy-rc.d` to keep all services from
//! starting. Afterwards, other services must be able to start again, but the new service must not start at the next boot. This
//! must hold even if the installation was killed.

use control::{Processes, RemoteExt, System, quote};

use crate::faults::nodes::{World, soon};

/// A script that creates a fake `apt-get`. The fake installs a program and enables its service, as a real package would. It also
/// records the exit code of `policy-rc.d`, where 101 means that the service is not allowed to start.
const PACKAGES: &str = r#"
rm -f /usr/sbin/policy-rc.d
cat >/usr/local/sbin/apt-get <<'END'
#!/bin/sh
[ "$1" = install ] || exit 0
/usr/sbin/policy-rc.d
echo $? >/var/tmp/policy
wants=/etc/systemd/system/multi-user.target.wants
mkdir -p $wants && ln -s /lib/systemd/system/stray.service $wants/stray.service
while [ -e /var/tmp/slow ]; do sleep 0.1; done
printf '#!/bin/sh\n' >/usr/local/bin/stray && chmod 755 /usr/local/bin/stray
END
chmod 755 /usr/local/sbin/apt-get"#;
/// A script that lists the files left over from the installation, and prints the recorded exit code of `policy-rc.d`.
const LEFT: &str = r#"
ls /usr/sbin/policy-rc.d /etc/systemd/system/multi-user.target.wants/stray.service /run/schism-install 2>/dev/null
cat /var/tmp/policy; exit 0"#;

/// Installs a program on `n1` twice, and kills the second installation. Checks what is left each time.
pub(crate) fn leave_nothing<S: System + Processes + 'static>(world: &World<S>) {
    world.on("n1", PACKAGES);
    let install = kit::install("Stray", "stray", &["stray"]);
    let remote = world.cluster.remote("n1");
    remote.run(&install).expect("the installation succeeds");
    assert_eq!(world.on("n1", "command -v stray"), "/usr/local/bin/stray");
    assert_eq!(world.on("n1", LEFT), "101", "no service may start");

    let line = quote(&install.argv).expect("the command can be quoted");
    let killed = format!(
        "rm /usr/local/bin/stray /var/tmp/policy; : >/var/tmp/slow
         {line} >/dev/null 2>&1 &
         until [ -s /var/tmp/policy ]; do sleep 0.1; done
         kill -9 $!; sleep 0.5; /usr/sbin/policy-rc.d; echo $?; rm /var/tmp/slow"
    );
    let during = world.on("n1", &killed);
    assert_eq!(during, "101", "no service may start while apt-get runs");
    soon(
        "the node has removed the leftovers of the installation",
        || world.on("n1", LEFT) == "101",
    );
}
