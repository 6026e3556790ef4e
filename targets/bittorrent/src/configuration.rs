//! Creates the configuration of a Transmission daemon, the BitTorrent client that runs on each node.

use control::Password;
use serde_json::json;

use crate::{Options, PORT, Save};

/// The port at which daemons share files.
pub(crate) const PEERS: u16 = 51413;
/// The user name for requests to a daemon's RPC interface.
pub(crate) const USER: &str = "schism";

/// Returns the configuration, which is the same for all daemons. `files` is the directory in which a daemon keeps its files.
pub(crate) fn text(options: &Options, password: &Password, files: &str) -> String {
    let settings = json!({
        "download-dir": files,
        "peer-port": PEERS,
        "rpc-port": PORT,
        "rpc-bind-address": "0.0.0.0",
        "rpc-authentication-required": true,
        "rpc-username": USER,
        "rpc-password": password.reveal(),
        "rpc-whitelist-enabled": false,
        // Nothing may search for peers outside the cluster.
        "dht-enabled": false,
        "lpd-enabled": false,
        "port-forwarding-enabled": false,
        // Peer exchange (PEX) is not needed, because each daemon has the addresses of all others. With PEX off, two nodes need
        // no connection once both have the complete file, because there is nothing left to exchange.
        "pex-enabled": false,
        "utp-enabled": false,
        "encryption": 0,
        "peer-limit-global": 10_000,
        // Turn off the queues and the seeding limits, so that all torrents are active all the time.
        "download-queue-enabled": false,
        "seed-queue-enabled": false,
        "ratio-limit-enabled": false,
        "idle-seeding-limit-enabled": false,
        // This hook runs a script when a file is complete. If the hook is enabled, the daemon first saves its state (Transmission,
        // torrent.c, tr_torrentRecheckCompleteness). schism needs only that side effect, so it sets no script.
        "script-torrent-done-enabled": options.save == Save::AtOnce,
        "script-torrent-done-filename": "",
        "message-level": 2,
    });
    settings.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_save_option_controls_the_torrent_done_hook() {
        let said = |save| {
            let text = text(&Options { save }, &Password::new("sesame"), "/files");
            serde_json::from_str::<serde_json::Value>(&text).unwrap()
        };
        assert_eq!(said(Save::AtOnce)["script-torrent-done-enabled"], true);
        assert_eq!(said(Save::Later)["script-torrent-done-enabled"], false);
        assert_eq!(said(Save::Later)["rpc-password"], "sesame");
    }
}
