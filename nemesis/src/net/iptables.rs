//! Cuts network links with iptables, and with ip6tables for IPv6 addresses. Each fault has its own chain of rules. The chain is
//! filled first, and only then hooked into `INPUT` and `FORWARD`, so all its rules take effect at once. The option `-w 5` waits
//! up to five seconds for other programs that are using the tables.

use control::{Command, Protocol};

use super::{Drop, Only, PREFIX, TRACKS, Verdict};

/// A shell function that removes the chain `$1` for IPv4 and IPv6. To learn whether the chain exists, the function lists all
/// rules and searches the listing. It cannot simply try to delete the chain, because iptables returns the same exit status for
/// "does not exist" and "not permitted".
const REMOVE: &str = r#"
remove() {
    for t in iptables ip6tables; do
        command -v $t >/dev/null 2>&1 || continue
        rules=$($t -w 5 -S 2>/dev/null) || { [ $t = ip6tables ] && continue; return 1; }
        for from in INPUT FORWARD; do
            jumps=$(printf '%s\n' "$rules" | grep -cx -e "-A $from -j $1")
            while [ "$jumps" -gt 0 ]; do
                $t -w 5 -D $from -j "$1" || return 1
                jumps=$((jumps - 1))
            done
        done
        if printf '%s\n' "$rules" | grep -qx -e "-N $1"; then
            $t -w 5 -F "$1" && $t -w 5 -X "$1" || return 1
        fi
    done
}
"#;

pub(super) fn cut(fault: &str, drops: &[Drop]) -> Command {
    let script = format!(
        r#"{REMOVE}{TRACKS}
chain=$1; shift
remove "$chain" || exit 1
four=; six=
for drop; do
    case $drop in 4*) t=iptables; four=1 ;; *) t=ip6tables; six=1 ;; esac
    $t -w 5 -N "$chain" 2>/dev/null
    case $drop in *ctorigdstport*) tracks || continue ;; esac
    # The rule is unquoted so that the shell splits it into words. It contains only an address, numbers and option names.
    $t -w 5 -A "$chain" ${{drop#? }} || {{ remove "$chain"; exit 1; }}
done
for from in FORWARD INPUT; do
    if [ -n "$four" ]; then iptables -w 5 -I $from 1 -j "$chain" || exit 1; fi
    if [ -n "$six" ]; then ip6tables -w 5 -I $from 1 -j "$chain" || exit 1; fi
done"#
    );
    let drops = drops.iter().map(|drop| {
        let family = if drop.from.is_ipv4() { 4 } else { 6 };
        let only = match drop.only {
            Only::Any => String::new(),
            Only::All(Protocol::Icmp) if drop.from.is_ipv6() => " -p icmpv6".to_owned(),
            Only::All(protocol) => format!(" -p {}", protocol.word()),
            Only::To(protocol, port) => format!(" -p {} --dport {port}", protocol.word()),
            Only::Published(protocol, port) => format!(
                " -p {} -m conntrack --ctdir ORIGINAL --ctorigdstport {port}",
                protocol.word()
            ),
            Only::From(protocol, port) => format!(" -p {} --sport {port}", protocol.word()),
            Only::Resets => " -p tcp --tcp-flags RST RST".to_owned(),
            Only::Unreachable if drop.from.is_ipv4() => {
                " -p icmp --icmp-type destination-unreachable".to_owned()
            }
            Only::Unreachable => " -p icmpv6 --icmpv6-type destination-unreachable".to_owned(),
            Only::Neighbours(kind) => format!(" -p icmpv6 --icmpv6-type {kind}"),
        };
        let verdict = match drop.verdict {
            Verdict::Pass => "RETURN",
            Verdict::Drop => "DROP",
            Verdict::Reset => "REJECT --reject-with tcp-reset",
            Verdict::Reject => "REJECT",
        };
        format!("{family} -s {}{only} -j {verdict}", drop.from)
    });
    Command::script(
        &script,
        std::iter::once(format!("{PREFIX}{fault}")).chain(drops),
    )
    .root()
    .idempotent()
}

pub(super) fn heal(fault: &str) -> Command {
    Command::script(
        &format!("{REMOVE}\nremove \"$1\""),
        [format!("{PREFIX}{fault}")],
    )
    .root()
    .idempotent()
}

pub(super) fn remaining() -> Command {
    Command::script(
        r#"rules=$(iptables -w 5 -S) || exit 1
           six=$(ip6tables -w 5 -S 2>/dev/null)
           printf '%s\n%s\n' "$rules" "$six" | sed -n "s/^-N $1\(f[0-9][0-9]*\)\$/\1/p" | sort -u"#,
        [PREFIX],
    )
    .root()
    .idempotent()
}

pub(super) fn dropped(fault: &str) -> Command {
    Command::script(
        r#"sum=0 seen=
           for t in iptables ip6tables; do
               rules=$($t -w 5 -nvxL "$1" 2>/dev/null) || continue
               seen=1
               for n in $(printf '%s\n' "$rules" | sed -n 's/^ *\([0-9][0-9]*\) .* \(DROP\|REJECT\) .*/\1/p')
               do sum=$((sum + n)); done
           done
           [ -n "$seen" ] && echo "$sum""#,
        [format!("{PREFIX}{fault}")],
    )
    .root()
    .idempotent()
}
