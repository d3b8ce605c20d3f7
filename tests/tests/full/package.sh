# Run by package.rs, in mount and pid namespaces of its own, in the folder of the packages.
set -euxo pipefail
export PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin

# A root like this machine's, in which all that is written lands in layer/upper.
mkdir layer root
mount -t tmpfs tmpfs layer
mkdir -m 755 layer/upper layer/work
mount -t overlay overlay -o "lowerdir=/,upperdir=$PWD/layer/upper,workdir=$PWD/layer/work" root
mount -t tmpfs tmpfs root/run
mount -t proc proc root/proc
mount --rbind /dev root/dev
mkdir -p root/run/systemd/system root/run/packages
mount --bind . root/run/packages
inside() { chroot root "$@"; }
call() { inside commons --token-file /var/lib/commons/token call "$@"; }
ready() { curl -fsS --noproxy '*' --retry 60 --retry-delay 1 --retry-all-errors "http://$HTTP/readyz" || { cat root/run/said; false; }; }

# No systemd runs here. This one starts the unit's command as the unit's user; the unit's sandbox is not played.
cat >root/usr/local/sbin/systemctl <<'END'
#!/bin/bash
set -eu
unit() { sed -n "s/^$1=-\?//p" /usr/lib/systemd/system/commons.service; }
case $1 in
start)
    . "$(unit EnvironmentFile)"
    eval "exec setpriv --reuid $(unit User) --regid $(unit User) --clear-groups --no-new-privs $(unit ExecStart)" &>>/run/said &
    echo $! >/run/pid ;;
stop) kill "$(cat /run/pid)"; tail -s 0.1 --pid "$(cat /run/pid)" -f /dev/null; rm /run/pid ;;
try-restart) if [ -e /run/pid ]; then "$0" stop; "$0" start; fi ;;
esac
END
chmod +x root/usr/local/sbin/systemctl

inside dpkg --install /run/packages/"$(echo *-1_*.deb)"
test ! -e root/run/pid
if command -v systemd-analyze; then
    test -z "$(chroot root systemd-analyze verify --man=no commons.service 2>&1 | grep commons)"
    inside systemd-analyze security --offline=yes --threshold=20 commons.service | tail -1
fi
echo "COMMONS_FLAGS='--http $HTTP --listen $COMMONS_NODE --groups 2 --ballast 1MiB'" >root/etc/default/commons
inside systemctl start
ready
call wallet Credit --amount 5 --reference tip
test "$(inside stat -c '%U %a' /var/lib/commons/token)" = "commons 600"

before=$(cat root/run/pid)
inside dpkg --install /run/packages/"$(echo *-2_*.deb)"
ready
after=$(cat root/run/pid)
test "$after" != "$before"
call wallet Balance | grep '"balance":"5"'

inside dpkg --purge commons
test ! -e "root/proc/$after"
test "$(cd layer/upper && find . -name '*commons*' -prune)" = ./var/lib/commons
test -s root/var/lib/commons/token
