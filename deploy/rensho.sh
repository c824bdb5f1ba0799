#!/bin/sh
# Run a rensho command as the services' user and with their settings. Install it as /usr/local/sbin/rensho.
set -eu
# systemd-run fails without a message in a folder that the user cannot enter, such as root's home.
runuser -u rensho -- test -x "$PWD" || cd /
exec systemd-run --quiet --pipe --wait --collect --same-dir -p User=rensho -p EnvironmentFile=/etc/rensho/environment \
    /opt/rensho/.venv/bin/rensho "$@"
