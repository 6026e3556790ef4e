# The setups in which schism must log in, or must say why it cannot. mod.rs explains the keys, and rig.sh has the functions.

# Configuration
- name: a plain key, for which libssh2 takes over without a failed login
  after: logged 1 'software version libssh2'; logged 0 'authenticating user.*preauth'
- name: the system's configuration, without one of the user
  setup: rm $S/config; printf 'Host alias\n HostName db\n User admin\n' >/etc/ssh/ssh_config.d/site.conf
  before: what='etcd --node alias' control=alias
- name: $HOME is not the account's home, and belongs to another user
  setup: |
    mkdir /home/moved; mv $S /home/moved; mv /home/moved/.ssh/id_ed25519 key
    echo 'IdentityFile ~/.ssh/db-%r' >/home/moved/.ssh/config; echo 'User admin' >/etc/ssh/ssh_config.d/site.conf
    chown me key; mv key /home/moved/.ssh/db-admin
  before: HOME=/home/moved control='-i /home/moved/.ssh/db-admin -o UserKnownHostsFile=/home/moved/.ssh/known_hosts db'
- name: flags win over the configuration
  setup: mv $S/id_ed25519 '100% key'; mv $S/known_hosts 'my hosts'; echo 'User nobody' >$S/config; config 'Port 9'
  flags: --ssh-key '100% key' --known-hosts 'my hosts' --set 'cluster.nodes=[admin@db:22]'
  before: what=etcd
  ssh: false
- name: settings for a person's sessions
  setup: |
    config 'RequestTTY force' 'RemoteCommand tmux' 'LocalForward 22 db:22' 'ExitOnForwardFailure yes' 'ForkAfterAuthentication yes' \
      'PermitLocalCommand yes' 'LocalCommand touch ran' 'LogLevel QUIET' 'SetEnv A=b' 'ControlMaster auto' 'ControlPath ~/master' 'ControlPersist yes'
  before: control='-F none admin@db'
  after: test ! -e ran; test ! -e master
- name: a misspelled option
  setup: config 'IdentityFiel key'
  refusal: ["line 2: Bad configuration option: identityfiel"]
- name: no OpenSSH on this machine
  before: PATH=/run/bin; grep() { /bin/grep "$@"; }; cat() { /bin/cat "$@"; }
  flags: --ssh-user admin
  after: logged 0 'software version OpenSSH'
- name: a connection that the user has opened, with a password that schism lacks
  setup: only_password; sshd 'MaxSessions 1'; config 'ControlPath ~/%C'
  before: SSH_ASKPASS=person SSH_ASKPASS_REQUIRE=force ssh -fNM db >/dev/null 2>&1
  after: logged 0 'Connection from'

# Keys
- name: ECDSA in the format PEM, without a public key
  setup: rm $S/id_*; key $S/id_ecdsa -t ecdsa -m PEM; accept $S/id_ecdsa.pub; rm $S/*.pub
- name: RSA in the format PKCS8, locked
  setup: rm $S/id_*; key $S/id_rsa -t rsa -b 1024 -m PKCS8 -N open-sesame; accept $S/id_rsa.pub
  flags: $passphrase
- name: a locked key
  setup: lock
  flags: $passphrase
- name: a locked key without its passphrase
  setup: lock
  ssh: true
  refusal: [id_ed25519 is locked, cluster.ssh.passphrase]
- name: a wrong passphrase
  setup: lock
  before: PHRASE=wrong
  flags: $passphrase
  refusal: [the passphrase is wrong for the key /home/me/.ssh/id_ed25519]
- name: a key that others may read
  setup: mv $S/id_ed25519 key; chmod 644 key
  flags: --ssh-key key
  ssh: false
- name: a key that the host does not know
  setup: accept /dev/null
  refusal: ["none of these keys for this user: /home/me/.ssh/id_ed25519", the host takes publickey]
- name: a crowded agent at IdentityAgent, and only the public key in a file
  setup: for n in 1 2 3 4 5 6 7; do key k$n; done; mv $S/id_ed25519 right; config 'IdentityAgent ~/agent' 'IdentityFile ~/.ssh/id_ed25519.pub' 'IdentitiesOnly yes'
  before: ssh-agent -a agent >/dev/null; SSH_AUTH_SOCK=agent ssh-add -q k? right; rm right
- name: more keys than MaxAuthTries
  setup: for n in 1 2 3; do key k$n; config "IdentityFile ~/k$n"; done; config 'IdentityFile ~/.ssh/id_ed25519'; sshd 'MaxAuthTries 2'
  refusal: [Too many authentication failures, IdentitiesOnly]

# Certificates
- name: a certificate beside its key
  setup: authority; certify -n admin $S/id_ed25519.pub
- name: CertificateFile
  setup: authority; certify -n admin $S/id_ed25519.pub; mv $S/*-cert.pub signed; config 'CertificateFile ~/signed'
- name: a certificate in an agent
  setup: authority; certify -n admin $S/id_ed25519.pub
  before: eval "$(ssh-agent)" >/dev/null; ssh-add -q; rm .ssh/id_*
- name: an expired certificate
  setup: authority; certify -n admin -V 20200101:20200102 $S/id_ed25519.pub
  refusal: [the certificate of /home/me/.ssh/id_ed25519, to 2020-01-02]

# Passwords
- name: a password, which sudo wants too
  setup: only_password; sudoers 'admin ALL=(ALL) ALL'
  flags: $password
- name: a keyboard-interactive password, after a banner
  setup: only_password KbdInteractiveAuthentication; sshd 'Banner /etc/hosts' 'MaxSessions 1'
  flags: $password
- name: a key and then a password
  setup: password admin letmein; sshd 'PasswordAuthentication yes' 'AuthenticationMethods publickey,password'
  flags: $password
- name: a key that is not enough
  setup: password admin letmein; sshd 'PasswordAuthentication yes' 'AuthenticationMethods publickey,password'
  ssh: true
  refusal: [accepts the publickey, cluster.ssh.password]
- name: a password, a key and a password for sudo for each host
  setup: |
    only_password; password other let-other-in; sudoers 'admin,other ALL=(ALL) ALL'
    mkdir conf; key conf/key; lock conf/key; install -D -o other conf/key.pub /home/other/.ssh/authorized_keys
    echo 'target: etcd
    cluster:
      nodes:
        - { host: db, password: "${env:PASSWORD}" }
        - { host: db2, user: other, key: key, passphrase: "${env:PHRASE}", sudo_password: "${env:OTHER}" }' >conf/hosts.yaml
  before: what=conf/hosts.yaml
- name: a host's password in plain text
  setup: "echo '{ target: etcd, cluster: { nodes: [{ host: db, password: letmein }] } }' >hosts.yaml"
  before: what=hosts.yaml
  ssh: true
  refusal: [must not be written in plain text]
- name: a wrong password, which two methods and two nodes could try
  setup: only_password; sshd 'KbdInteractiveAuthentication yes'
  before: PASSWORD=wrong
  flags: $password --node db
  refusal: [the password was refused]
  after: logged 1 'Failed keyboard-interactive'
- name: no password
  setup: only_password KbdInteractiveAuthentication
  ssh: true
  refusal: ["takes publickey,keyboard-interactive", cluster.ssh.password]
- name: a password for a host that takes none
  setup: accept /dev/null
  flags: $password
  refusal: ["takes no password, only publickey"]

# Accounts
- name: an expired password
  setup: only_password KbdInteractiveAuthentication; sed -i '/^admin:/s/:19000:/:0:/' /etc/shadow
  flags: $password
  refusal: [change your password]
- name: an expired password, with a key
  setup: password admin letmein; sed -i '/^admin:/s/:19000:/:0:/' /etc/shadow
  refusal: [password has expired]
- name: DenyUsers
  setup: sshd 'DenyUsers admin'
  refusal: [login as admin refused, for this user]
- name: the shell nologin
  setup: shell nologin
  refusal: [account is currently not available]
- name: /etc/nologin
  setup: echo 'Down for repairs' >/etc/nologin
  refusal: [Down for repairs]

# Host keys, and servers
- name: a host certificate
  setup: key /run/ca; certify -h -n db /run/host.pub; sshd 'HostCertificate /run/host-cert.pub'; known '@cert-authority d?' /run/ca.pub >$S/known_hosts
- name: an expired host certificate
  setup: key /run/ca; certify -h -n db -V 20200101:20200102 /run/host.pub; sshd 'HostCertificate /run/host-cert.pub'; known '@cert-authority *' /run/ca.pub >$S/known_hosts
  refusal: [certificate is invalid (expired)]
- name: KnownHostsCommand, and a pattern
  setup: known 'd*' >listed; rm $S/known_hosts; config 'KnownHostsCommand /bin/cat /home/me/listed'
- name: a host key in the system's file, under an alias, and an old one in the user's
  setup: known real >/etc/ssh/ssh_known_hosts; known real $S/id_ed25519.pub >$S/known_hosts; config 'HostKeyAlias real'
- name: an unknown host key
  setup: rm $S/known_hosts
  refusal: [is not in /home/me/.ssh/known_hosts (SHA256, ssh-keyscan -p 22 db >> /home/me/.ssh/known_hosts]
- name: a changed host key, which gets no password
  setup: only_password; known db $S/id_ed25519.pub >$S/known_hosts2; known other >$S/known_hosts
  flags: $password
  refusal: [HAS CHANGED, ssh-keygen -R 'db' -f /home/me/.ssh/known_hosts2]
  after: logged 0 userauth-request
- name: a revoked host key
  setup: known '@revoked *' >$S/known_hosts2
  refusal: [is revoked]
- name: settings that check no host key
  setup: config 'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null'
  ssh: true
  refusal: [">> FILE, and pass --known-hosts FILE"]
- name: --known-hosts is the only source
  setup: cp $S/known_hosts /etc/ssh/ssh_known_hosts; config 'KnownHostsCommand /bin/cat /etc/ssh/ssh_known_hosts'; touch empty
  flags: --known-hosts empty
  ssh: true
  refusal: [is not in empty]
- name: only algorithms that libssh2 lacks
  setup: sshd 'Ciphers aes128-ctr' 'MACs umac-128-etm@openssh.com'
- name: no algorithm in common
  setup: sshd 'Ciphers aes128-cbc'
  refusal: [no matching cipher found, aes128-cbc]
- name: a closed port
  setup: config 'Port 9'
  refusal: ["cannot reach db:9", Connection refused]

# Jump hosts
- name: ProxyCommand with tokens
  setup: config 'HostKeyAlias db2' "ProxyCommand sh -c 'test %r-%n = admin-db && nc %k %p'"
- name: a ProxyCommand that fails
  setup: config "ProxyCommand sh -c 'echo no route to the bastion >&2'"
  refusal: [no route to the bastion]
- name: two jump hosts with a locked key
  setup: lock; config 'Host db' 'ProxyJump gate,db2'
  flags: $passphrase
- name: a jump host that lets in one login at a time
  setup: config 'Host db*' 'ProxyJump gate:2222'; known '[gate]:2222' >>$S/known_hosts; /usr/sbin/sshd -f /run/sshd_all -p 2222 -o MaxStartups=1 -E /run/gate.log
  flags: --node db2
- name: a jump host with the cluster's password, and a node with its own
  setup: |
    only_password; password other let-other-in; config 'Host db' 'ProxyJump other@gate'
    echo '{ target: etcd, cluster: { nodes: [{ host: db, password: "${env:PASSWORD}" }], ssh: { password: "${env:OTHER}" } } }' >hosts.yaml
  before: what=hosts.yaml
- name: a wrong password for the jump host of two nodes
  setup: only_password; config 'Host db*' 'ProxyJump other@gate'
  flags: $password --node db2
  refusal: ["the password was refused at \"other@gate's password:\""]
- name: a jump host that refuses the key
  setup: config 'Host db' 'ProxyJump other@gate'
  refusal: ["other@gate: Permission denied (publickey)"]
- name: a jump host with an unknown key
  setup: known db >$S/known_hosts; config 'Host db' 'ProxyJump gate'
  refusal: [authenticity of host 'gate, log in once with `ssh db`]
- name: a node that the jump host cannot reach
  setup: config 'Host db' 'ProxyJump gate' 'Port 9'
  refusal: [Connection refused]

# Login shells. With SetEnv, OpenSSH stays the carrier.
- name: greetings on both streams
  setup: shell bash; echo 'printf Welcome; echo Beware >&2' >/home/admin/.bashrc
- name: greetings on both streams, through OpenSSH
  setup: shell bash; echo 'printf Welcome; echo Beware >&2' >/home/admin/.bashrc; config 'SetEnv A=b'
- name: tcsh
  setup: shell tcsh; echo 'echo Welcome' >/home/admin/.cshrc
- name: tcsh, through OpenSSH
  setup: shell tcsh; config 'SetEnv A=b'
- name: fish
  setup: shell fish
- name: fish, through OpenSSH
  setup: shell fish; config 'SetEnv A=b'
- name: zsh
  setup: shell zsh; echo 'echo Welcome' >/home/admin/.zshenv
- name: zsh, through OpenSSH
  setup: shell zsh; config 'SetEnv A=b'

# sudo
- name: sudo with a password, a lecture and a strict umask
  setup: password admin let-other-in; sudoers 'Defaults lecture=always, umask=0077, umask_override' 'admin ALL=(ALL) ALL'
  flags: $sudo_password
- name: sudo with root's password
  setup: only_password; password root let-other-in; sudoers 'Defaults targetpw' 'admin ALL=(ALL) ALL'
  flags: $password $sudo_password
- name: sudo with requiretty
  setup: sudoers 'Defaults requiretty' 'admin ALL=(ALL) NOPASSWD:ALL'
- name: sudo with requiretty, use_pty and a password, through OpenSSH
  setup: password admin let-other-in; sudoers 'Defaults requiretty, use_pty' 'admin ALL=(ALL) ALL'; config 'SetEnv A=b'
  flags: $sudo_password
- name: sudo that records its sessions
  setup: sudoers 'Defaults use_pty, log_input, log_output' 'admin ALL=(ALL) NOPASSWD:ALL'
- name: sudo without its password
  setup: sudoers 'admin ALL=(ALL) ALL'
  ssh: true
  refusal: [a password is required, cluster.ssh.sudo_password]
- name: sudo with a wrong password
  setup: password admin letmein; sudoers 'admin ALL=(ALL) ALL'
  flags: $sudo_password
  ssh: true
  refusal: [1 incorrect password attempt]
- name: no sudo for this user
  setup: password admin let-other-in; sudoers 'root ALL=(ALL) ALL'
  flags: $sudo_password
  ssh: true
  refusal: [not in the sudoers file]
- name: sudo only for certain commands
  setup: password admin let-other-in; sudoers 'admin ALL=(ALL) NOPASSWD:/usr/bin/id'
  flags: $sudo_password
  ssh: true
  refusal: [not allowed to execute, for /bin/sh]
