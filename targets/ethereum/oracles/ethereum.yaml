nodes: 2
run: [ethereum, --workload, set, --op-timeout, 10s]
time: 12s
needs: [curl, /opt/schism-ethereum/1.13.15/geth]
install: |
  sh targets/ethereum/src/program/build.sh /opt/schism-ethereum 1.13.15
# The data of the payment is `4x2` in hexadecimal.
garbage: |
  account=$(cat /var/lib/schism-ethereum/signer) || exit
  curl -fsS -m 5 --noproxy '*' "http://$ADDRESS:8545/" -H 'content-type: application/json' -d '{
    "jsonrpc": "2.0", "id": 1, "method": "eth_sendTransaction",
    "params": [{ "from": "'"$account"'", "to": "0x5c4150000000000000000000000000000000c0de", "input": "0x347832",
      "gas": "0x7530", "maxFeePerGas": "0x77359400", "maxPriorityFeePerGas": "0x77359400" }] }'
