adapter: sharded
port: 7000
options:
  flaw: { default: none }
ops:
  read: { get: "/get/{space}-{key}", value: "$" }
  write: { post: "/put/{space}-{key}/{value}" }
launch:
  files:
    server.py: { copy: sharded.py }
    ask: { text: 'exec curl -sf -m "${2:-20}" "http://{{ roles.router[0].address }}:7000/$1"' }
  command: /usr/bin/python3 server.py {{ role }} {data} {{ options.flaw }} {% for it in roles.shard %} {{ it.address }} {% endfor %}
owner: sh ask "owner/$space-$key"
roles:
  router: { clients: true }
  shard:
    groups: 2
    launch: { healthy: "curl -sf http://{address}:{port}/get/none" }
    chores:
      move: { run: "sh ask move/{address}/{{ to.address }}", look: sh ask list }
      hang: { run: sh ask hang 0.2, look: sh ask list }
  voter:
    count: 3
    launch: { started: ["sh ask join/{node}/{{ joining }}"] }
    membership: { members: sh ask list, remove: "sh ask leave/{node}", refused: must stay }
