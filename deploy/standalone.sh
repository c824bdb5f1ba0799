#!/bin/bash
# Run the whole portal in one container: Caddy, which obtains and renews the TLS certificate for RENSHO_HOST,
# and `rensho up`. If either stops, the other is stopped too, so that the container restarts.
# RENSHO_HOST may list former names after the current one. Caddy serves them all, and the portal redirects them.
set -eu
: "${RENSHO_HOST:?set it to the public host name, such as letters.association.example}"
port=${PORT:-8000}
export RENSHO_HOST="${RENSHO_HOST//,/ }"
read -r host _ <<<"$RENSHO_HOST"
export RENSHO_BASE_URL="https://$host" RENSHO_TRUSTED_PROXIES=1 RENSHO_NODES="127.0.0.1:$port"

rensho up --port "$port" &
XDG_DATA_HOME="$RENSHO_DATA/tls" XDG_CONFIG_HOME="$RENSHO_DATA/tls" \
    caddy run --adapter caddyfile --config "$(dirname "$0")/Caddyfile" &

stop() {
    trap '' TERM INT
    # shellcheck disable=SC2046 # one argument per process
    kill $(jobs -p) 2>/dev/null || true
    wait
    exit "$1"
}
trap 'stop 0' TERM INT
wait -n || true
stop 1
