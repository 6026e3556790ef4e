//! Creates the accounts of a run. Each node has an account with which it seals (signs) its blocks. By default, the node also pays
//! for its transactions from this account.

use std::{
    fs::File,
    io::{self, Read as _},
    time::Duration,
};

use control::{Command, Node, Password};

use crate::program::Program;

/// The time limit for creating the accounts of a node. Creating them takes three seconds, or much longer on a busy machine.
const CREATED: Duration = Duration::from_secs(120);

/// A script that creates a node's accounts in the directory `$2`, along with the key that identifies the node to its peers. If all
/// nodes pay from one shared account, the script reads that account's key from standard input. Otherwise, the input is empty.
/// The script prints the address of the account that seals, the address of the account that pays, and the node's public key.
///
/// `Program::script` defines the shell function `program`. It finds geth in the directory `$1`, and sets `$geth` to its path.
const CREATE: &str = r#"
program "$1" && umask 077 && mkdir -p "$2" && cd "$2" && cat >wallet || exit 1
export HOME="$2"
random() { od -An -v -tx1 -N "$1" /dev/urandom | tr -d ' \n'; }
rm -rf keystore && random 16 >password && random 32 >nodekey || exit 1
# `account new` creates an account, and `account import FILE` imports the key in FILE. Both print the address of the account.
account() {
  if ! said=$("$geth" account "$1" --datadir data --keystore keystore --lightkdf --password password ${2:+"$2"} 2>&1); then
    printf '%s\n' "$said" | tail -n 3 >&2
    return 1
  fi
  printf '%s\n' "$said" | sed -n -e 's/^Public address of the key: *//p' -e 's/^Address: {\(.*\)}$/0x\1/p'
}
signer=$(account new) || exit 1
payer=$signer
[ ! -s wallet ] || payer=$(account import wallet) || exit 1
rm wallet
echo "$signer" >signer && echo "$signer,$payer" >unlocked || exit 1
# With --dev, geth neither listens nor connects to anybody.
peer=$("$geth" console --dev --nodekey nodekey --nat none --ipcdisable --exec admin.nodeInfo.enode 2>/dev/null |
  sed -n 's|^"enode://\([0-9a-f]*\)@.*|\1|p')
echo "$signer $payer $peer"
"#;

/// The public identity of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) node: Node,
    /// The address of the account that seals blocks.
    pub(crate) signer: String,
    /// The address of the account that pays.
    pub(crate) payer: String,
    /// The public key by which other nodes know this one.
    pub(crate) peer: String,
}

impl Identity {
    /// Reads what [`create`] prints.
    pub(crate) fn read(node: &Node, said: &str) -> Option<Self> {
        let mut words = said.split_whitespace().map(str::to_owned);
        Some(Self {
            node: node.clone(),
            signer: words.next()?,
            payer: words.next()?,
            peer: words.next()?,
        })
    }
}

/// Returns the command that creates the accounts of a node in the directory `home`. If there is a shared account, `wallet` is its
/// key.
pub(crate) fn create(program: &Program, home: &str, wallet: Option<&Password>) -> Command {
    let wallet = wallet.map_or("", |key| key.reveal());
    let create = program.script(CREATE, &[home]).stdin(wallet);
    create.deadline(CREATED)
}

/// Returns the key of a new account: 32 random bytes, as hexadecimal digits.
pub(crate) fn new_key() -> io::Result<Password> {
    let mut key = [0; 32];
    File::open("/dev/urandom")?.read_exact(&mut key)?;
    let digits: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(Password::new(digits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wallet_key_is_not_in_the_command_arguments() {
        let key = new_key().unwrap();
        assert_eq!(key.reveal().len(), 64);
        let command = create(&Program::or_in(""), "/var/lib/x", Some(&key));
        assert!(!command.argv.join(" ").contains(key.reveal()));
    }

    #[test]
    fn a_node_without_a_public_key_has_no_identity() {
        let node = Node::new("n1", "10.77.0.1");
        let read = |said| Identity::read(&node, said);
        assert_eq!(read("0xa 0xb cd\n").unwrap().peer, "cd");
        assert_eq!(read("0xa 0xb \n"), None);
    }
}
