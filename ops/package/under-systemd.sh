#!/bin/bash
# Tries the package under a real systemd, in a container without a network. Not part of CI: run it after a change of this folder.
# As root, with Debian's debootstrap and systemd-container; ROOT is copied, and stays as it is:
#   debootstrap --variant=minbase --include=systemd,dbus,curl,openssl stable ROOT
#   for n in 1 2; do cargo xtask dist --revision $n --out DIST; done
#   ops/package/under-systemd.sh ROOT DIST
set -euo pipefail

if [ "${1-}" != --inside ]; then
    [ $# = 2 ] || { echo "usage: $0 ROOT DIST" >&2; exit 2; }
    out=$(mktemp -d)
    trap 'rm -r "$out"' EXIT
    timeout 300 systemd-nspawn --quiet --directory "$1" --ephemeral --private-network --register=no --keep-unit --console=passive \
        --bind-ro "$(realpath "$2"):/dist" --bind-ro "$(realpath "$0"):/try" --bind "$out:/out" \
        --boot -- 'systemd.run="/try --inside"' || true
    cat "$out/log"
    test -e "$out/passed"
    exit
fi

exec &>/out/log
trap 'journalctl --no-pager --lines 40 --unit commons' ERR
set -Ex
export COMMONS_TOKEN_FILE=/var/lib/commons/token
unit() { systemctl show --value --property "$1" commons; }
soon() { for _ in {1..300}; do "$@" && return; sleep 0.2; done 2>/dev/null; false; }
is() { test "$(unit "$1")" = "$2"; }
get() { curl -fsS --cacert /etc/tls/cert.pem -H "Authorization: Bearer $(cat $COMMONS_TOKEN_FILE)" "https://localhost$1"; }
has_its_data() { soon get /readyz && commons call wallet Balance | grep '"balance":"5"'; }
certify() {
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout /etc/tls/key.pem -out /etc/tls/cert.pem
    chgrp commons /etc/tls/key.pem
    chmod 640 /etc/tls/key.pem
}

: It starts only when asked, and then in its sandbox.
systemctl start dbus
dpkg --install /dist/*-1_*.deb
is ActiveState inactive
systemctl enable --now commons
soon curl -fs localhost:8080/readyz
commons call wallet Credit --amount 5 --reference tip
systemd-analyze security --threshold=20 commons | tail -1
grep -P '^Seccomp:\t2' "/proc/$(unit MainPID)/status"
nsenter --mount --target "$(unit MainPID)" test ! -w /etc
commons call user Create --username ada --email ada@example.com --password 'a long password'
commons call qr Generate --text hello

: Wrong flags are not tried again and again.
echo 'COMMONS_FLAGS=--wrong' >/etc/default/commons
systemctl restart commons || true
soon is ActiveState failed

: Settings come from variables and from a file.
echo 'memory = "512MiB"' >/etc/commons.toml
printf '%s\n' COMMONS_NODE_CONFIG=/etc/commons.toml COMMONS_HTTP=127.0.0.1:8090 >/etc/default/commons
systemctl restart commons
soon curl -fs localhost:8090/readyz
curl -fs -H "Authorization: Bearer $(cat $COMMONS_TOKEN_FILE)" localhost:8090/metrics | grep '^commons_memory_budget_bytes 536870912'

: Commands that root runs leave the data directory usable.
systemctl stop commons
commons repair --data /var/lib/commons
commons secret show --data /var/lib/commons | commons secret set --data /var/lib/commons
test -z "$(find /var/lib/commons ! -user commons)"

: HTTPS on a low port, with a certificate that is renewed.
mkdir /etc/tls
certify
echo 'COMMONS_FLAGS="--http 127.0.0.1:443 --tls-cert /etc/tls/cert.pem --tls-key /etc/tls/key.pem"' >/etc/default/commons
systemctl restart commons
has_its_data
certify
soon get /readyz
get /metrics | grep '^process_'
get /metrics | grep '^commons_tls_expiry_timestamp_seconds [1-9]'

: It comes back after a kill and after an upgrade.
for signal in KILL HUP; do
    restarts=$(unit NRestarts)
    kill -$signal "$(unit MainPID)"
    soon is NRestarts $((restarts + 1))
    has_its_data
done
before=$(unit MainPID)
installed=$(dpkg-query --show --showformat='${Version}' commons)
dpkg --install /dist/*-2_*.deb
if dpkg --compare-versions "$installed" lt 0.2.0; then
    test "$(unit MainPID)" = "$before"
    systemctl restart commons
fi
has_its_data
test "$(unit MainPID)" != "$before"

: Only the data stays, and serves again.
before=$(unit MainPID)
dpkg --remove commons
test ! -e "/proc/$before"
is ActiveState inactive
dpkg --install /dist/*-2_*.deb
systemctl enable --now commons
has_its_data
dpkg --purge commons
rm /etc/commons.toml
test "$(find / -xdev -path /dist -prune -o -name '*commons*' -print -prune)" = /var/lib/commons
touch /out/passed
