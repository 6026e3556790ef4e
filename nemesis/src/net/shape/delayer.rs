//! Starts and stops the delayer (`schism node packets`), a program that runs on a node and delays, drops or alters packets.
//! Firewall rules pass the packets to the delayer through a kernel queue (NFQUEUE).
//!
//! Each fault has its own iptables chain in the table `mangle` or `raw`, for IPv4 and IPv6. The chain is filled before the jump
//! from `PREROUTING` is added. The packets to schism's clients have a second chain, to which `POSTROUTING` jumps.
//!
//! The faults `packets` and `wan` use different tables, so that their effects add up. If they shared
//! a table, a packet that came back from one fault's queue would skip the other fault's rules.

use control::Command;

use super::{
    super::{PREFIX, TRACKS},
    Layer, Method, ShapedLink,
};

/// Defines `off`, which removes our chains from `$table` for IPv4 and IPv6, and then kills the delayer. The chains are
/// removed first, so that packets stop entering the delayer's queue and pass normally. `$pid_file` holds the delayer's PID and
/// start time, like the pid files of `control::Daemon`.
const OFF: &str = r#"
off() {
    for t in iptables ip6tables; do
        command -v $t >/dev/null 2>&1 || continue
        rules=$($t -w 5 -t "$table" -S 2>/dev/null) || { [ $t = ip6tables ] && continue; return 1; }
        for hook in PREROUTING POSTROUTING; do
            at $hook
            jumps=$(printf '%s\n' "$rules" | grep -cx -e "-A $hook -j $own")
            while [ "$jumps" -gt 0 ]; do
                $t -w 5 -t "$table" -D $hook -j "$own" || return 1
                jumps=$((jumps - 1))
            done
            if printf '%s\n' "$rules" | grep -qx -e "-N $own"; then
                $t -w 5 -t "$table" -F "$own" && $t -w 5 -t "$table" -X "$own" || return 1
            fi
        done
    done
    n=0
    while alive; do
        kill -9 "$pid" 2>/dev/null
        n=$((n + 1))
        [ $n -le 200 ] || { echo "process $pid outlives SIGKILL" >&2; return 1; }
        sleep 0.05
    done
    rm -f "$pid_file" "${pid_file%.pid}.new"
    rmdir "${pid_file%/*}" /run/schism 2>/dev/null
    return 0
}
"#;

/// Defines `alive`, which succeeds if the delayer in `$pid_file` still runs, and which sets `$pid`. Also sets `$table`, `$chain`
/// and `$pid_file` from the first three arguments. The scripts that start, stop and inspect the delayer all begin with this text.
/// The function `at` sets `$hook`, and `$own` to our chain for that hook.
const ALIVE: &str = r#"
alive() {
    read -r pid start 2>/dev/null <"$pid_file" || return 1
    stat=$(cat "/proc/$pid/stat" 2>/dev/null) || return 1
    stat=${stat##*) }
    [ "${stat%% *}" != Z ] && [ "$(echo "$stat" | cut -d' ' -f20)" = "$start" ]
}
table=$1 chain=$2 pid_file=$3
at() { hook=$1; case $hook in PREROUTING) own=$chain ;; *) own=${chain}_out ;; esac; }
"#;

/// Starts the delayer. Arguments 4 to 7 are the program to run, the random seed, the first queue number to try, and the [`filters`] with
/// semicolons between them. Each further argument is a rule for the delayer: comma-separated addresses, then a space, then the effects.
const ON: &str = r#"
helper=$4 seed=$5 first=$6 filters=$7
fail() { off; exit 1; }
off || exit 1
shift 7
queue=$("$helper" node packets start "$pid_file" "$seed" "$first" "$@") || fail
IFS=';'
for filter in $filters; do
    unset IFS
    set -- $filter
    t=$1; at "$2"; shift 2
    case $filter in *conntrack*) tracks || continue ;; esac
    $t -w 5 -t "$table" -N "$own" 2>/dev/null
    $t -w 5 -t "$table" -A "$own" "$@" -j NFQUEUE --queue-num "$queue" --queue-bypass || fail
done
for t in iptables ip6tables; do
    for hook in POSTROUTING PREROUTING; do
        at $hook
        case $filters in *"$t $hook "*) $t -w 5 -t "$table" -I $hook 1 -j "$own" || fail ;; esac
    done
done"#;

/// Prints whether the jump to our chain and the delayer exist: `in force` if both do, and `gone` if neither does.
const STATE: &str = r#"
rules=$(for t in iptables ip6tables; do $t -w 5 -t "$table" -S PREROUTING 2>/dev/null; done | grep -cx -e "-A PREROUTING -j $chain")
if alive; then process=1; else process=; fi
case $rules,$process in 0,) echo gone ;; 0,1) echo "a delayer without rules" ;; *,1) echo "in force" ;; *) echo "rules without a delayer" ;; esac"#;

impl Layer {
    const fn table(self) -> &'static str {
        match self {
            Self::Packets => "mangle",
            Self::Distance => "raw",
        }
    }
    /// Returns the first queue number to try. If another node in the same network namespace has taken this number, the delayer
    /// uses the next free number.
    const fn queue(self) -> u16 {
        match self {
            Self::Packets => 21_000,
            Self::Distance => 23_000,
        }
    }
}

fn words(layer: Layer, fault: &str, node: &str) -> [String; 3] {
    [
        layer.table().to_owned(),
        format!("{PREFIX}{fault}"),
        format!("/run/schism/packets/{fault}-{node}.pid"),
    ]
}

/// Returns the rules that select the packets of a link, each as the program, the hook and the matches.
fn filters(link: &ShapedLink) -> Vec<String> {
    let mut ports = Vec::from_iter(link.ports.is_empty().then(String::new));
    for port in &link.ports {
        let (protocol, number) = (port.protocol.word(), port.number);
        ports.push(format!(" -p {protocol} --{} {number}", port.end));
        // The answers from a published port still have the port of their container here.
        ports.extend(link.is_outgoing.then(|| {
            format!(" -p {protocol} -m conntrack --ctdir REPLY --ctorigdstport {number}")
        }));
    }
    let mut filters = Vec::new();
    for peer in &link.peers {
        let program = if peer.is_ipv4() {
            "iptables"
        } else {
            "ip6tables"
        };
        let packets = match link.is_outgoing {
            true => format!("POSTROUTING -d {peer} ! -o lo"),
            false => format!("PREROUTING -s {peer} ! -i lo"),
        };
        filters.extend(
            ports
                .iter()
                .map(|port| format!("{program} {packets}{port}")),
        );
    }
    filters
}

/// Returns the command that applies effects such as delay or loss to the packets of these links.
pub(super) fn apply(
    layer: Layer,
    fault: &str,
    node: &str,
    helper: &str,
    seed: u64,
    treated: &[ShapedLink],
) -> Command {
    let rules = treated.iter().map(|link| {
        let way = if link.is_outgoing { " outgoing" } else { "" };
        format!("{}{way} {}", link.addresses(), link.effect.delayer())
    });
    let fixed = [
        helper.to_owned(),
        seed.to_string(),
        layer.queue().to_string(),
        Vec::from_iter(treated.iter().flat_map(filters)).join(";"),
    ];
    Command::script(
        &format!("{ALIVE}{OFF}{TRACKS}{ON}"),
        words(layer, fault, node)
            .into_iter()
            .chain(fixed)
            .chain(rules),
    )
    .root()
    .idempotent()
}

pub(super) fn undo(layer: Layer, fault: &str, node: &str) -> Command {
    Command::script(&format!("{ALIVE}{OFF}off"), words(layer, fault, node))
        .root()
        .idempotent()
}

pub(super) fn state(layer: Layer, fault: &str, node: &str) -> Command {
    Command::script(&format!("{ALIVE}{STATE}"), words(layer, fault, node))
        .root()
        .idempotent()
}

pub(super) fn count(layer: Layer, fault: &str, node: &str) -> Command {
    let script = r#"
sum=0
for n in $(for t in iptables ip6tables; do $t -w 5 -t "$1" -nvxL "$2"; done 2>/dev/null | sed -n 's/^ *\([0-9][0-9]*\) .* NFQUEUE .*/\1/p')
do sum=$((sum + n)); done
echo "$sum""#;
    Command::script(script, words(layer, fault, node))
        .root()
        .idempotent()
}

impl Method {
    /// Checks whether our delayer would work: creates a rule with a queue as its target, in a chain that is never used.
    pub(super) const LOOK_DELAYER: &str = r#"
look_delayer() {
    command -v iptables >/dev/null 2>&1 || { echo "no iptables"; return; }
    for table in mangle raw; do
        chain=schism_probe
        said=$({ iptables -w 5 -t $table -N $chain && iptables -w 5 -t $table -A $chain -j NFQUEUE --queue-num 0 --queue-bypass; } 2>&1)
        ok=$?
        iptables -w 5 -t $table -F $chain 2>/dev/null
        iptables -w 5 -t $table -X $chain 2>/dev/null
        [ $ok = 0 ] || { printf '%s\n' "${said:-iptables refuses NFQUEUE}" | head -n 1; return; }
    done
    echo yes
}
"#;
}
