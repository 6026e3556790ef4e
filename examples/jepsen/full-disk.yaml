# A fault of one's own: the disk of a Redis server is full for a while. Redis then exits, and a supervisor starts it again.
# Redis asks for no password here, so use this file only in a lab.
adapter: redis-full-disk
port: 6379
stdio: python3 set_client.py
options:
  supervisor: { about: what happens to the data before Redis starts again, default: keeps, values: [keeps, deletes] }
launch:
  setup: ["mount -t tmpfs -o size=4m small /mnt"]
  command: >-
    sh -c 'until redis-server --bind {address} --protected-mode no --dir /mnt --appendonly yes --appendfsync always --save ""; do
    {% if options.supervisor == "deletes" %} rm -r /mnt/appendonlydir; {% endif %} sleep 0.2; done'
chores:
  full-disk:
    run: cat /dev/zero >/mnt/filler || true
    undo: rm -f /mnt/filler
    look: test "$(stat -f -c %a /mnt)" -lt 10 && echo full || echo free
