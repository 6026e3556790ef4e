#!/bin/sh
# rig.sh SCHISM SETUP BEFORE FLAGS AFTER: one row of setups.yaml. It must be process 1 of new namespaces, where it replaces /etc and /home.
#
# One sshd is the hosts db, db2 and gate. Unless SETUP changes it, the user `me` logs in as `admin` with ~/.ssh/id_ed25519, and has sudo
# without a password. The functions below are for the rows.
set -eu
[ $$ = 1 ]
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
exec 3<"$1"
for folder in /run /home /var/log /var/lib; do mount -t tmpfs -o mode=755 none $folder; done
mkdir -p /run/sshd /run/etc /run/work /run/bin /home/me/.ssh /home/me/tmp /home/admin/.ssh
touch /run/bin/schism
mount --no-canonicalize --bind /proc/self/fd/3 /run/bin/schism
exec 3<&-
mount -t overlay none -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
ip link set lo up
hostname localhost

S=/home/me/.ssh
key() { ssh-keygen -q -t ed25519 -N '' -C '' -f "$@"; }
lock() { ssh-keygen -q -p -a 1 -P '' -N open-sesame -f "${1:-$S/id_ed25519}" >/dev/null; }
accept() { cp "$1" /home/admin/.ssh/authorized_keys; }
sshd() { printf '%s\n' "$@" >>/run/sshd_config; }
config() { printf '%s\n' "$@" >>$S/config; }
sudoers() { printf '%s\n' "$@" >/etc/sudoers; }
password() { sed -i "s|^$1:[^:]*|$1:$(openssl passwd -6 "$2")|" /etc/shadow; }
shell() { sed -i "/^admin:/s|/bin/sh\$|$(command -v "$1")|" /etc/passwd; }
only_password() { password admin letmein && accept /dev/null && sshd "${1:-PasswordAuthentication} yes"; }
authority() { key /run/ca && accept /dev/null && sshd 'TrustedUserCAKeys /run/ca.pub'; }
certify() { ssh-keygen -q -s /run/ca -I test "$@"; }
known() { echo "$1 $(cat "${2:-/run/host.pub}")"; }
logged() { [ "$(grep -c "$2" /run/sshd.log)" = "$1" ] || { echo "expected $1 times: $2" && cat /run/sshd.log && false; }; }

id=54320
for user in me admin other; do
  id=$((id + 1))
  echo "$user:x:$id:$id::/home/$user:/bin/sh" >>/etc/passwd
  echo "$user:x:$id:" >>/etc/group
  echo "$user:*:19000::::::" >>/etc/shadow
done
printf '127.0.0.1 localhost\n127.0.0.2 db\n127.0.0.3 db2\n127.0.0.4 gate\n' >/etc/hosts
for service in sshd sudo; do
  printf '%s\n' 'auth required pam_unix.so nodelay' 'account required pam_nologin.so' 'account required pam_unix.so' \
    'password required pam_unix.so' 'session required pam_permit.so' >/etc/pam.d/$service
done
echo 'Include /etc/ssh/ssh_config.d/*.conf' >/etc/ssh/ssh_config
rm -f /etc/ssh/ssh_config.d/* /etc/ssh/ssh_known_hosts*
key /run/host
key $S/id_ed25519
accept $S/id_ed25519.pub
known db,db2,gate >$S/known_hosts
config 'User admin'
sudoers 'admin,other ALL=(ALL) NOPASSWD: ALL'
# What a person would answer `ssh`.
cat >/run/bin/person <<'END'
#!/bin/sh
case $1 in *passphrase*) echo "$PHRASE" ;; *yes/no*) echo no ;; other@*) echo "$OTHER" ;; *) echo "$PASSWORD" ;; esac
END
chmod 755 /run/bin/person
# The first value of a setting counts, and a `Match` block ends with its file.
cat >/run/sshd_all <<END
Include /run/sshd_config
ListenAddress 0.0.0.0
HostKey /run/host
UsePAM yes
PasswordAuthentication no
KbdInteractiveAuthentication no
KexAlgorithms curve25519-sha256
LogLevel DEBUG1
END
sshd ''
# OpenSSH 9.8 and later lock out a client whose logins fail.
if /usr/sbin/sshd -t -f /run/sshd_all -o PerSourcePenalties=no 2>/dev/null; then sshd 'PerSourcePenalties no'; fi

cd /home/me
eval "$2"
chown -R me: /home/me
chown -R admin: /home/admin
/usr/sbin/sshd -f /run/sshd_all -E /run/sshd.log
until grep -qs 'Server listening' /run/sshd.log; do sleep 0.01; done
chmod 666 /run/sshd.log

# shellcheck disable=SC2016
setpriv --reuid me --regid me --clear-groups env -i HOME=/home/me USER=me TMPDIR=/home/me/tmp PATH=/run/bin:/usr/bin:/bin \
  PHRASE=open-sesame PASSWORD=letmein OTHER=let-other-in sh -c '
  passphrase="--set cluster.ssh.passphrase=\${env:PHRASE}" password="--set cluster.ssh.password=\${env:PASSWORD}"
  sudo_password="--set cluster.ssh.sudo_password=\${env:OTHER}" what="etcd --node db" control=db
  set -e
  eval "$1"
  set +e
  works=false
  SSH_ASKPASS=/run/bin/person SSH_ASKPASS_REQUIRE=force /usr/bin/ssh -o NumberOfPasswordPrompts=1 $control echo yes 2>control | grep -q yes && works=true
  echo "ssh works: $works"
  cat control >&2
  : >/run/sshd.log
  eval "schism doctor $what --faults kill $2" >said 2>&1
  case $? in 0) works=true ;; 2 | 4) works=false ;; *) works=broken ;; esac
  echo "schism works: $works"' sh "$3" "$4"
cat said

# In every row, no secret is shown, no password is guessed twice, and nothing stays behind.
if grep -e letmein -e open-sesame -e let-other-in -e /proc/ said; then exit 1; fi
[ "$(grep -cE 'Failed (password|keyboard-interactive)' /run/sshd.log)" -le 1 ]
[ -z "$(find tmp -mindepth 1 -not -path 'tmp/ssh-*')" ]
tries=100
while pgrep -a -u me -f '^ssh .*(-N -S|-W)'; do
  [ $((tries -= 1)) -gt 0 ]
  sleep 0.05
done
eval "$5"
