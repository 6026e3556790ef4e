//! Shapes packets with tc netem, at the sender, without touching the qdiscs of the node's devices: `tc` cannot read back a qdisc
//! in a form that restores it.
//!
//! Filters on the devices that lead to the other nodes (the peers) send the packets for a peer through an `ifb` device of the fault.
//! There, each peer has an `htb` class with a `netem`. The packets then go on to the device's own qdisc. (Other tools use a `prio`
//! qdisc, which has only sixteen bands.) The packets that come from schism's clients take the same detour, from the device's ingress.

use control::{Command, Protocol};

use super::{Method, ShapedLink};

/// The beginning of all scripts. Defines `filters`, which lists those of the device `$dev`.
const COMMON: &str = r#"
state=$1 through=$2
filters() { for hook in egress ingress; do tc filter show dev "$dev" $hook 2>/dev/null; done; }"#;

/// Defines `off`, which removes our filters from each device that has a file `$state.DEVICE`, and then the `ifb` device `$through`.
/// The file says `ours` if the `clsact` qdisc, on which filters hang, was added for them. The filters have the priorities 23556 and 23558.
const OFF: &str = r#"
off() {
    for file in "$state".*; do
        [ -e "$file" ] || continue
        dev=${file#"$state".}
        for hook in egress ingress; do
            for priority in 23556 23558; do tc filter del dev "$dev" $hook prio $priority 2>/dev/null; done
        done
        case $(filters) in
            *"$through"*) echo "cannot remove the filters from $dev" >&2; return 1 ;;
            '') ! grep -q ours "$file" || tc qdisc del dev "$dev" clsact 2>/dev/null ;;
        esac
        rm -f "$file"
    done
    if ip link show dev "$through" >/dev/null 2>&1; then ip link del "$through" || return 1; fi
    rmdir "${state%/*}" /run/schism 2>/dev/null
    return 0
}
"#;

/// Adds a netem qdisc for each link. Each argument after the second describes one: `egress` or `ingress`, the comma-separated addresses
/// of its other end, its ports, and the effects. The ports are `all`, or a list such as `6/dport/80,17/sport/53`, with the numbers of
/// their protocols. One of the addresses needs a route. tc-u32(8) finds ports only behind an IP header of the usual length.
const ON: &str = r#"
fail() { off; exit 1; }
off || exit 1
shift 2
mkdir -p "${state%/*}" && ip link add "$through" up type ifb && tc qdisc add dev "$through" root handle 1: htb || fail
minor=0
for link; do
    minor=$((minor + 1))
    class=1:$(printf %x $minor)
    way=${link%% *}; link=${link#* }
    peers=${link%% *}; link=${link#* }
    ports=${link%% *} does=${link#* } routed=
    case $way in egress) end=dst ;; *) end=src ;; esac
    tc class add dev "$through" parent 1: classid $class htb rate 32gbit quantum 60000 &&
        tc qdisc add dev "$through" parent $class $does || fail
    for to in $(printf '%s' "$peers" | tr , ' '); do
        dev=$(ip -o route get "$to" 2>/dev/null)
        case $dev in *" dev "*) dev=${dev#* dev }; dev=${dev%% *} routed=1 ;; *) continue ;; esac
        if [ ! -e "$state.$dev" ]; then
            case $(filters) in *" pref 2355"[68]" "*) echo "$dev is under another packet fault" >&2; fail ;; esac
            case $(tc qdisc show dev "$dev") in
                *"qdisc clsact "*) : >"$state.$dev" ;;
                *"qdisc ingress "*) echo "$dev has an ingress qdisc, which leaves no room for filters of outgoing packets" >&2; false ;;
                *) echo ours >"$state.$dev" && tc qdisc add dev "$dev" clsact ;;
            esac || fail
        fi
        case $to in
            *:*) ip=ip6 address="protocol ipv6 prio 23558 u32 match ip6 $end $to/128" ;;
            *) ip=ip address="protocol ip prio 23556 u32 match ip $end $to/32" ;;
        esac
        for port in $(printf '%s' "$ports" | tr , ' '); do
            filter=$address rest=${port#*/}
            [ "$port" = all ] || filter="$address match $ip protocol ${port%%/*} 0xff match $ip ${rest%/*} ${rest#*/} 0xffff"
            tc filter add dev "$through" parent 1: $filter flowid $class &&
                tc filter add dev "$dev" $way $filter action mirred egress redirect dev "$through" || fail
        done
    done
    [ -n "$routed" ] || { echo "there is no route to $peers" >&2; fail; }
done"#;

const STATE: &str = r#"
seen=
for file in "$state".*; do
    [ -e "$file" ] || continue
    dev=${file#"$state".}
    case $(filters) in *"$through"*) seen=1 ;; *) echo "$dev has lost its filters"; exit ;; esac
done
if [ -n "$seen" ]; then echo "in force"; else echo gone; fi"#;

/// Returns the first arguments of all scripts: the path prefix of the state files, and the name of the `ifb` device.
fn words(fault: &str, node: &str) -> [String; 2] {
    [
        format!("/run/schism/packets/{fault}-{node}.tc"),
        format!("schism-{fault}"),
    ]
}

/// Returns the command that applies effects such as delay or loss to the packets of these links.
pub(super) fn apply(fault: &str, node: &str, treated: &[ShapedLink]) -> Command {
    let effects = treated.iter().map(|link| {
        let way = if link.is_outgoing {
            "egress"
        } else {
            "ingress"
        };
        let ports = link.ports.iter().map(|port| {
            let protocol = if port.protocol == Protocol::Tcp {
                6
            } else {
                17
            };
            format!("{protocol}/{}/{}", port.end, port.number)
        });
        let ports = match link.ports.is_empty() {
            true => "all".to_owned(),
            false => Vec::from_iter(ports).join(","),
        };
        format!("{way} {} {ports} {}", link.addresses(), link.effect.netem())
    });
    let fixed = words(fault, node);
    Command::script(
        &format!("{COMMON}{OFF}{ON}"),
        fixed.into_iter().chain(effects),
    )
    .root()
    .idempotent()
}

pub(super) fn undo(fault: &str, node: &str) -> Command {
    Command::script(&format!("{COMMON}{OFF}off"), words(fault, node))
        .root()
        .idempotent()
}

pub(super) fn state(fault: &str, node: &str) -> Command {
    Command::script(&format!("{COMMON}{STATE}"), words(fault, node))
        .root()
        .idempotent()
}

pub(super) fn count(fault: &str, node: &str) -> Command {
    // The root qdisc comes first.
    let script = r#"tc -s qdisc show dev "$2" | sed -n 's/^ *Sent [0-9]* bytes \([0-9]*\) pkt.*/\1/p' | head -n 1"#;
    Command::script(script, words(fault, node))
        .root()
        .idempotent()
}

impl Method {
    /// Prints `yes` if the kernel has netem. Prints `single` if the kernel has netem, but refuses the effect `duplicate` on a
    /// device that has more than one netem qdisc (as kernels since 2025 do). If netem cannot be used, prints the reason. The check
    /// runs on a temporary device that carries no traffic. The arguments are the addresses of the other nodes.
    pub(super) const LOOK_NETEM: &str = r#"
look_netem() {
    command -v tc >/dev/null 2>&1 && command -v ip >/dev/null 2>&1 || { echo "no tc"; return; }
    for to; do
        dev=$(ip -o route get "$to" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
        case $([ -z "$dev" ] || tc qdisc show dev "$dev") in
            *"qdisc ingress "*) echo "$dev has an ingress qdisc, which leaves no room for filters of outgoing packets"; return ;;
        esac
    done
    dev=schismprobe
    ip link del $dev 2>/dev/null
    # By default, the module makes two devices of its own.
    modprobe ifb numifbs=0 2>/dev/null
    ip link add $dev type ifb 2>/dev/null || { echo "the kernel has no ifb devices"; return; }
    said=$({ tc qdisc add dev $dev root handle 1: htb && tc class add dev $dev parent 1: classid 1:1 htb rate 1gbit &&
        tc qdisc add dev $dev parent 1:1 netem delay 1ms && tc qdisc add dev $dev clsact &&
        tc filter add dev $dev egress u32 match u32 0 0 action mirred egress redirect dev $dev; } 2>&1)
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
        for (program, script) in [("tc", answers), ("ip", "exit 0"), ("modprobe", "exit 0")] {
            let path = dir.path().join(program);
            std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
            let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
            std::fs::set_permissions(&path, mode).unwrap();
        }
        let look = format!(
            "PATH={}:$PATH\n{}\nlook_netem",
            dir.path().display(),
            Method::LOOK_NETEM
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
