# Three members on one machine. In the root of a clone:
#   docker compose -f deploy/compose/compose.yaml up --wait
# docs/operate/compose-and-systemd.md has the rest.
name: kontiki

# No image is published, so the service `secret` builds it if it is missing.
x-container: &container
  image: kontiki:0.14.0
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-member: &member
  <<: *container
  restart: unless-stopped
  stop_grace_period: 30s
  depends_on:
    secret:
      condition: service_completed_successfully
  environment:
    KONTIKI_DATA_DIR: /data
    KONTIKI_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    KONTIKI_LISTEN_PEER_URLS: http://0.0.0.0:2380
    KONTIKI_INITIAL_CLUSTER: a=http://a:2380,b=http://b:2380,c=http://c:2380
    KONTIKI_PEER_SECRET_FILE: /secret/peer
    KONTIKI_AUTO_REPAIR: "true"
    KONTIKI_AUTO_COMPACTION_RETENTION: 8h
    KONTIKI_BACKUP_DIR: /backups
    # Set this in the file .env beside this one after the first start.
    KONTIKI_REFUSE_EMPTY_CLUSTER: ${KONTIKI_REFUSE_EMPTY_CLUSTER:-false}
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:2379/readyz').then(r=>process.exit(r.ok?0:1))"]
    interval: 5s
    timeout: 10s
    start_period: 60s

services:
  # Generates the members' shared secret at the first start, and exits.
  secret:
    <<: *container
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    network_mode: none
    entrypoint: [node, -e]
    command:
      - |
        if (!fs.existsSync('/data/peer')) {
          const secret = require('node:crypto').randomBytes(32).toString('hex');
          fs.writeFileSync('/data/peer.part', secret, { mode: 0o600, flush: true });
          fs.renameSync('/data/peer.part', '/data/peer');
        }
    volumes: ["secret:/data"]

  # The client ports have no TLS or authentication, so they are published on loopback only.
  a:
    <<: *member
    command: [serve, --name=a, "--advertise-client-urls=http://a:2379"]
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-a:/data", "backups:/backups", "secret:/secret:ro"]
  b:
    <<: *member
    command: [serve, --name=b, "--advertise-client-urls=http://b:2379"]
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-b:/data", "backups:/backups", "secret:/secret:ro"]
  c:
    <<: *member
    command: [serve, --name=c, "--advertise-client-urls=http://c:2379"]
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-c:/data", "backups:/backups", "secret:/secret:ro"]

volumes:
  data-a:
  data-b:
  data-c:
  backups:
  secret:
