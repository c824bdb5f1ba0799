# The whole stack on one machine: `docker compose -f deploy/compose.yaml up -d` (see docs/deployment.md first).
# Stop the web nodes and workers before an upgrade: `up` may migrate the database while they still run.
# Secrets and settings are in deploy/.env, which only you should be able to read. Files that a setting names go in
# deploy/secrets, which the portal sees as /etc/rensho.
name: rensho

x-portal: &portal
  image: rensho
  pull_policy: never  # init builds it.
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 120s
  volumes: ["data:/var/lib/rensho", "backups:/backups", "./secrets:/etc/rensho:ro"]
  env_file: .env
  environment:
    RENSHO_BASE_URL: https://${RENSHO_HOST:?the public host name}
    RENSHO_TRUSTED_PROXIES: "1"
    PORT: "8000"  # For the health check.
    RENSHO_BACKUP_DIR: /backups
    RENSHO_SECRET_KEY: ${RENSHO_SECRET_KEY:?openssl rand -hex 32}
    # The portal connects to whichever host accepts writes.
    DATABASE_URL: postgresql://rensho:${DATABASE_PASSWORD:?openssl rand -hex 32}@/rensho?host=primary&host=standby&target_session_attrs=read-write&connect_timeout=3
    RENSHO_FILES: http://bucket:9000/rensho
    RENSHO_FILES_KEY: portal
    RENSHO_FILES_SECRET: ${BUCKET_SECRET:?openssl rand -hex 32}
    # Withheld from the portal, although they are in the same file.
    ADMIN_PASSWORD: ""
    REPLICATION_PASSWORD: ""
  depends_on:
    init: {condition: service_completed_successfully}

x-web: &web
  <<: *portal
  command: [python, -m, gunicorn, --bind, "0.0.0.0:8000", --workers, "2", --worker-class, gthread, --threads, "4",
            --keep-alive, "75", --no-control-socket, "wsgi:app"]

x-worker: &worker
  <<: *portal
  command: [python, -m, flask, --app, wsgi, portal, worker]
  healthcheck: {disable: true}

x-database: &database
  image: docker.io/library/postgres:17
  restart: unless-stopped
  shm_size: 256m
  environment:
    DATABASE_PASSWORD: ${DATABASE_PASSWORD}
    # The defaults are for databases that were created with one password for all three roles.
    POSTGRES_PASSWORD: ${ADMIN_PASSWORD:-${DATABASE_PASSWORD}}
    PGPASSWORD: ${ADMIN_PASSWORD:-${DATABASE_PASSWORD}}
    REPLICATION_PASSWORD: ${REPLICATION_PASSWORD:-${DATABASE_PASSWORD}}
  healthcheck: {test: [CMD, pg_isready, -q, -h, 127.0.0.1, -U, postgres], interval: 5s}

services:
  proxy:
    image: docker.io/library/caddy:2
    restart: unless-stopped
    ports: ["80:80", "443:443"]
    environment:
      RENSHO_HOST: ${RENSHO_HOST}
      RENSHO_NODES: web1:8000 web2:8000
    volumes: ["./Caddyfile:/etc/caddy/Caddyfile:ro", "certificates:/data"]

  web1: *web
  web2: *web
  worker1: *worker
  worker2: *worker

  # Migrates the database and creates the keys before the other services start.
  # Only this service builds the image: parallel builds of one tag can fail.
  init:
    <<: *portal
    build:
      context: ..
      dockerfile: deploy/Containerfile
    command: [python, -m, flask, --app, wsgi, portal, init]
    healthcheck: {disable: true}
    restart: "no"
    depends_on:
      primary: {condition: service_healthy}
      standby: {condition: service_healthy}
      bucket: {condition: service_started}

  primary:
    <<: *database
    volumes: ["primary:/var/lib/postgresql/data", "./primary.sh:/docker-entrypoint-initdb.d/primary.sh:ro"]

  # Every acknowledged write is on both servers. If the primary is lost, first make sure that it cannot return (split brain):
  # remove it from this file (its service, depends_on and DATABASE_URL) and delete its container. Then promote the standby:
  # docker compose exec -u postgres standby pg_ctl promote
  standby:
    <<: *database
    user: postgres
    command: [sh, /standby.sh, primary, "5432"]
    volumes: ["standby:/var/lib/postgresql/data", "./standby.sh:/standby.sh:ro"]
    depends_on:
      primary: {condition: service_healthy}

  bucket:
    image: quay.io/minio/minio:RELEASE.2025-09-07T16-13-09Z
    restart: unless-stopped
    entrypoint: [sh, -c, "mkdir -p /data/rensho && exec minio server /data"]
    environment:
      MINIO_ROOT_USER: portal
      MINIO_ROOT_PASSWORD: ${BUCKET_SECRET}
      MINIO_BROWSER: "off"
    volumes: ["bucket:/data"]

volumes: {data: , backups: , certificates: , primary: , standby: , bucket: }
