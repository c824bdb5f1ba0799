# A synchronous standby in PGDATA: sh standby.sh HOST PORT [options of postgres]. PGPASSWORD is the roles' password.
# The first time it copies the primary, and has it acknowledge nothing from then on that is not on both.
set -eu
host=$1 port=$2
shift 2
if [ ! -e "$PGDATA/copied.whole" ]; then  # also after a copy that was cut off
    find "$PGDATA" -mindepth 1 -delete
    pg_basebackup -D "$PGDATA" -R -X stream -c fast -d "host=$host port=$port user=standby application_name=standby"
    # A copy of a primary that had a standby before would, once promoted, wait for one of its own.
    sed -i '/^synchronous_standby_names/d' "$PGDATA/postgresql.auto.conf"
    psql -v ON_ERROR_STOP=1 -h "$host" -p "$port" -U postgres -d postgres \
        -c "ALTER SYSTEM SET synchronous_standby_names = 'standby'" -c "SELECT pg_reload_conf()" >/dev/null
    chmod 700 "$PGDATA"
    touch "$PGDATA/copied.whole"
fi
exec postgres "$@"
