# A checker of one's own: transfers keep the total, and each raises the versions of two accounts.
# PostgreSQL asks for no password here, so use this file only in a lab.
adapter: postgres-transfer
port: 5432
stdio: python3 transfer_client.py
options:
  isolation: { about: the level of all transactions, default: serializable, values: [serializable, read committed] }
workloads:
  payments:
    keys: 1
    calls:
      transfer: { value: { from: 0..4, step: 1..4, amount: 1..1000 }, weight: 3 }
      totals: { final: true }
    observes: [totals]
    check: ./transfer_check.py
launch:
  setup:
    - chown postgres {data} && runuser -u postgres -- /usr/lib/postgresql/*/bin/initdb --auth trust {data}/db
    - echo host all all all trust >>{data}/db/pg_hba.conf
  command: sh -c 'exec setpriv --reuid postgres --regid postgres --init-groups /usr/lib/postgresql/*/bin/postgres -D {data}/db -h {address} -k "" -c deadlock_timeout=50'
  healthy: pg_isready -h {address}
  bootstrap:
    - psql -h {address} -U postgres -c 'CREATE TABLE accounts (bank int, id int, balance int, version int, PRIMARY KEY (bank, id))'
