"""Calls PostgreSQL through psql. Each key is a bank of five accounts, which begin with nothing."""

import json
import subprocess

from protocol import Message, serve

# A transfer waits between its reads and its writes, so that others overlap it.
SQL = {
    "totals": "SELECT json_build_array(coalesce(sum(balance), 0), coalesce(sum(version), 0)) FROM accounts WHERE bank = :bank;",
    "transfer": r"""
        INSERT INTO accounts SELECT :bank, generate_series(0, 4), 0, 0 ON CONFLICT DO NOTHING;
        BEGIN ISOLATION LEVEL :isolation;
        SELECT balance AS payer FROM accounts WHERE bank = :bank AND id = :from \gset
        SELECT balance AS payee, pg_sleep(0.05) FROM accounts WHERE bank = :bank AND id = (:from + :step) % 5 \gset
        UPDATE accounts SET balance = :payer - :amount, version = version + 1 WHERE bank = :bank AND id = :from;
        UPDATE accounts SET balance = :payee + :amount, version = version + 1 WHERE bank = :bank AND id = (:from + :step) % 5;
        COMMIT;""",
}


def answer(hello: Message, call: Message) -> Message:
    variables = {"ON_ERROR_STOP": 1, "VERBOSITY": "sqlstate", "bank": call["key"], **hello["options"], **(call.get("value") or {})}
    psql = ["psql", "-XAtq", f"postgres://postgres@{hello['addr']}", *(f"-v{name}={it}" for name, it in variables.items())]
    ended = subprocess.run(psql, input=SQL[call["f"]], capture_output=True, text=True, check=False)
    if ended.returncode == 0:
        return {"ok": json.loads(ended.stdout or "null")}
    # A transaction that lost a conflict or a deadlock is rolled back.
    return {"fail" if ended.stderr.strip().endswith(("40001", "40P01")) else "info": ended.stderr.strip()}


serve("payments", list(SQL), answer)
