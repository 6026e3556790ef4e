adapter: mine
port: 7000
ops:
  list-append:
    transaction:
      begin:  { post: /begin, keep: { id: $.value } }
      read:   { get: "/{space}/{key}?{id}", value: $.value, absent: 404 }
      append: { post: "/{space}/{key}?{id}", json: "{value}" }
      commit: { post: "/commit?{id}", mismatch: 409 }
      abort:  { post: "/abort?{id}" }
  rw-register: &by-headers
    transaction:
      begin:  { post: /begin, keep: { id: Txn } }
      read:   { get: "/{space}/{key}", headers: { Txn: "{id}" }, value: $.value, absent: 404 }
      write:  { put: "/{space}/{key}", headers: { Txn: "{id}" }, json: "{value}" }
      commit: { post: /commit, headers: { Txn: "{id}" }, mismatch: 409 }
  bank: *by-headers
