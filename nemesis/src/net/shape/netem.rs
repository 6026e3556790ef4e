//! Shapes packets with tc netem, at the sender. The network device that leads to the other nodes (the peers) gets an `htb` qdisc
//! at its root. Under this qdisc, each peer gets a class with a `netem`. Filters direct the packets for a peer to that peer's
//! class. All other packets bypass the classes. (Other tools use a `prio` qdisc, which has only sixteen bands and also reorders
//! the packets that should be left alone.)
//!
//! A device is only changed if its old qdisc can be restored. The old qdisc must be either the kernel's default (a root qdisc
//! with the handle 0), or a single qdisc without classes, which can be recreated from the output of `tc`. Anything else is
//! refused.

use control::Command;

use super::{Means, Treated};

/// Defines `off`, which removes our root qdiscs and restores the old ones from the files `$state.DEVICE`.
const OFF: &str = r#"
state=$1
off() {
    for file in "$state".*; do
        [ -e "$file" ] || continue
        dev=${file#"$state".}
        { read -r handle; read -r old; } <"$file"
        if tc qdisc show dev "$dev" 2>/dev/null | grep -q "^qdisc htb $handle: root "; then
            tc qdisc del dev "$dev" root || return 1
        fi
        if [ -n "$old" ] && tc qdisc show dev "$dev" 2>/dev/null | grep -q "^qdisc [^ ]* 0: root"; then
            tc qdisc add dev "$dev" root $old || return 1
        fi
        rm -f "$file"
    done
    rmdir "${state%/*}" /run/schism 2>/dev/null
    return 0
}
"#;

/// Adds a netem qdisc for each peer. `$1` is the path prefix of the state files, and `$2` is the handle of the root qdisc. Each
/// further argument describes one peer: its comma-separated addresses, a space, and the effects.
const ON: &str = r#"
handle=$2
off || exit 1
shift 2
mkdir -p "${state%/*}" || exit 1
minor=0
for effect; do
    minor=$((minor + 1))
    class=$handle:$(printf %x $minor)
    peers=${effect%% *} does=${effect#* }
    for to in $(printf '%s' "$peers" | tr , ' '); do
        dev=$(ip -o route get "$to" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
        [ -n "$dev" ] || { echo "there is no route to $to" >&2; off; exit 1; }
        if [ ! -e "$state.$dev" ]; then
            root=$(tc qdisc show dev "$dev" | sed -n 's/^qdisc \([^ ]*\) \([0-9a-f]*\): root refcnt [0-9]* *\(.*\)/\2 \1 \3/p')
            [ -n "$root" ] || root=$(tc qdisc show dev "$dev" | sed -n 's/^qdisc \([^ ]*\) \([0-9a-f]*\): root *\(.*\)/\2 \1 \3/p')
            number=${root%% *}
            case $number in
                0) old= ;;
                5c??) echo "$dev is under another packet fault" >&2; off; exit 1 ;;
                *)
                    [ -z "$(tc class show dev "$dev")" ] && [ "$(tc qdisc show dev "$dev" | grep -vc ' ingress \| clsact ')" = 1 ] ||
                        { echo "$dev has traffic control of its own (${root#* }), which could not be restored afterwards" >&2; off; exit 1; }
                    # tc shows the limit with a unit, but does not accept the unit in a command.
                    old="handle $number: $(printf '%s' "${root#* }" | sed 's/\(limit [0-9]*\)[pb]/\1/')" ;;
            esac
            printf '%s\n%s\n' "$handle" "$old" >"$state.$dev" || exit 1
            [ -z "$old" ] || tc qdisc del dev "$dev" root || { off; exit 1; }
            tc qdisc add dev "$dev" root handle $handle: htb || { off; exit 1; }
        fi
        # Several addresses of a peer share its class, if one device leads to all of them.
        if ! tc qdisc show dev "$dev" | grep -q " parent $class "; then
            tc class add dev "$dev" parent $handle: classid $class htb rate 32gbit quantum 60000 || { off; exit 1; }
            tc qdisc add dev "$dev" parent $class $does || { off; exit 1; }
        fi
        case $to in
            *:*) tc filter add dev "$dev" parent $handle: protocol ipv6 prio 6 u32 match ip6 dst "$to/128" flowid $class ;;
            *) tc filter add dev "$dev" parent $handle: protocol ip prio 4 u32 match ip dst "$to/32" flowid $class ;;
        esac || { off; exit 1; }
    done
done"#;

const STATE: &str = r#"
seen=
for file in "$state".*; do
    [ -e "$file" ] || continue
    dev=${file#"$state".}
    read -r handle <"$file"
    if tc qdisc show dev "$dev" | grep -q "^qdisc htb $handle: root "; then seen=1; else echo "$dev has lost its qdisc"; exit; fi
done
if [ -n "$seen" ]; then echo "in force"; else echo gone; fi"#;

fn state_file(fault: &str, node: &str) -> String {
    format!("/run/schism/packets/{fault}-{node}.tc")
}

/// Returns the handle of a fault's qdisc, from 5c00 to 5cff.
fn handle(fault: &str) -> String {
    let number: u32 = fault.trim_start_matches('f').parse().unwrap_or_default();
    format!("5c{:02x}", number % 256)
}

/// Returns the command that applies effects such as delay or loss to the packets that a node sends to other nodes.
pub(super) fn apply(fault: &str, node: &str, treated: &[Treated]) -> Command {
    let effects = treated.iter().map(|Treated { peers, effect }| {
        let to: Vec<_> = peers.iter().map(ToString::to_string).collect();
        format!("{} {}", to.join(","), effect.netem())
    });
    let fixed = [state_file(fault, node), handle(fault)];
    Command::script(&format!("{OFF}{ON}"), fixed.into_iter().chain(effects))
        .root()
        .idempotent()
}

pub(super) fn undo(fault: &str, node: &str) -> Command {
    Command::script(&format!("{OFF}off"), [state_file(fault, node)])
        .root()
        .idempotent()
}

pub(super) fn state(fault: &str, node: &str) -> Command {
    Command::script(&format!("state=$1\n{STATE}"), [state_file(fault, node)])
        .root()
        .idempotent()
}

impl Means {
    /// Prints `yes` if the kernel has netem. Prints `single` if the kernel has netem, but refuses the effect `duplicate` on a
    /// device that has more than one netem qdisc (as kernels since 2025 do). If netem cannot be used, prints the reason. The check
    /// runs on a temporary device that carries no traffic.
    pub(super) const LOOK_NETEM: &str = r#"
look_netem() {
    command -v tc >/dev/null 2>&1 && command -v ip >/dev/null 2>&1 || { echo "no tc"; return; }
    dev=schismprobe
    ip link del $dev 2>/dev/null
    ip link add $dev type dummy 2>/dev/null || ip link add $dev type veth peer name ${dev}2 2>/dev/null ||
        { echo "cannot create a device to test netem on"; return; }
    said=$({ tc qdisc add dev $dev root handle 1: htb && tc class add dev $dev parent 1: classid 1:1 htb rate 1gbit &&
        tc qdisc add dev $dev parent 1:1 netem delay 1ms; } 2>&1)
    ok=$?
    { tc class add dev $dev parent 1: classid 1:2 htb rate 1gbit &&
        tc qdisc add dev $dev parent 1:2 netem duplicate 1%; } >/dev/null 2>&1
    doubles=$?
    ip link del $dev
    if [ $ok$doubles = 00 ]; then echo yes; elif [ $ok = 0 ]; then echo single; else printf '%s\n' "${said:-tc refuses netem}" | head -n 1; fi
}
"#;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the check for netem with a fake `tc`, whose shell script is `answers`.
    fn looked(answers: &str) -> String {
        let dir = tempfile::tempdir().unwrap();
        for (program, script) in [("tc", answers), ("ip", "exit 0")] {
            let path = dir.path().join(program);
            std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
            let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
            std::fs::set_permissions(&path, mode).unwrap();
        }
        let look = format!(
            "PATH={}:$PATH\n{}\nlook_netem",
            dir.path().display(),
            Means::LOOK_NETEM
        );
        let said = std::process::Command::new("sh")
            .args(["-c", &look])
            .output();
        String::from_utf8(said.unwrap().stdout).unwrap()
    }

    #[test]
    fn a_kernel_that_refuses_duplication_next_to_another_netem_is_detected() {
        // The error message of Linux 6.16: net/sched/sch_netem.c, check_netem_in_tree.
        let refuses = "case \"$*\" in *duplicate*) echo 'Error: netem: cannot mix duplicating netems with other netems in tree.' >&2; exit 2 ;; esac";
        assert_eq!(looked(refuses), "single\n");
        assert_eq!(looked("exit 0"), "yes\n");
        let unknown = "case \"$*\" in *netem*) echo 'Error: Specified qdisc kind is unknown.' >&2; exit 2 ;; esac";
        assert_eq!(looked(unknown), "Error: Specified qdisc kind is unknown.\n");
    }
}
