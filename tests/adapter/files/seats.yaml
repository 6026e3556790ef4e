adapter: booking
port: 7000
options:
  mode: { default: sound, values: [sound, racy, blind] }
workloads:
  seats:
    keys: 3
    calls:
      book:   { value: fresh, weight: 2 }
      cancel: {}
      look:   { final: true }
    model: ./seat.py
ops:
  seats:
    book:   { put: "/{space}/{key}", body: "{value}", mismatch: 412 }
    cancel: { delete: "/{space}/{key}" }
    look:   { get: "/{space}/{key}", absent: 404 }
launch:
  command: /usr/bin/python3 seats.py {address} {port} {data} {{ nodes[0].address }} {{ options.mode }}
  files: { seats.py: { copy: seats.py } }
