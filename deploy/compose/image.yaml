# Three nodes of an unchanged image under `kontiki run`, on one machine. docs/guide/existing-image.md has the steps.
# The application's own variables come from app.env.
x-member: &member
  image: ${IMAGE:?put IMAGE into .env}
  entrypoint: [/kontiki/bin/kontiki, run]
  command: ${RUN:?put RUN into .env, with the flags of kontiki run and the command of the image}
  env_file: app.env
  environment:
    # A change of the command or of app.env needs no new release, unless it migrates the data.
    KONTIKI_RELEASE: ${IMAGE}
    KONTIKI_DATA_DIR: /data/node
    # On one machine a volume does. Copy it elsewhere, or set BACKUP=s3://BUCKET/PREFIX, with the AWS_* variables in app.env.
    KONTIKI_BACKUP: ${BACKUP:-/backups}
    # Each member finds its entry by its host name.
    KONTIKI_PEERS: app-0,app-1,app-2
    KONTIKI_SECRET: ${SECRET:?put SECRET into .env}
    KONTIKI_SQL_TOKEN: ${SQL_TOKEN:?put SQL_TOKEN into .env}
    # The addresses from which your reverse proxy reaches the containers, or `none` if clients connect directly.
    KONTIKI_PROXIES: ${PROXIES:?put PROXIES into .env, with the addresses of your reverse proxy or none}
    KONTIKI_REFUSE_EMPTY_CLUSTER: ${HAS_DATA:-false}
    KONTIKI_ADMIN_PORT: 3001
    HOST: 0.0.0.0
    PORT: 3000
  # A program that would keep data in its container fails instead of losing it. Add the paths of caches to `tmpfs`.
  read_only: true
  tmpfs: ["/tmp:exec,mode=1777", "/run:exec"]
  depends_on:
    kontiki: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_signal: SIGTERM
  stop_grace_period: 60s
  healthcheck:
    test:
      - CMD
      - /kontiki/bin/node
      - -e
      - fetch('http://127.0.0.1:3000/_kontiki/ready').then(r=>process.exit(r.ok?0:1))
    interval: 5s
    start_period: 10m

services:
  # Docker fills the new volume `kontiki` from this image. The command opens the other volumes to the application's user.
  kontiki:
    image: ${KONTIKI_IMAGE:-kontiki-runtime}:${KONTIKI_VERSION:?put KONTIKI_VERSION into .env}
    user: "0"
    network_mode: none
    entrypoint:
      [
        /kontiki/bin/node,
        -e,
        "for (const name of fs.readdirSync('/volumes')) fs.chmodSync('/volumes/' + name, 0o1777)",
      ]
    volumes:
      [
        "kontiki:/kontiki",
        "app-0:/volumes/0",
        "app-1:/volumes/1",
        "app-2:/volumes/2",
        "backups:/volumes/backups",
      ]
  app-0:
    <<: *member
    hostname: app-0
    ports: ["127.0.0.1:8001:3000"]
    volumes: ["app-0:/data:nocopy", "backups:/backups:nocopy", "kontiki:/kontiki:ro"]
  app-1:
    <<: *member
    hostname: app-1
    ports: ["127.0.0.1:8002:3000"]
    volumes: ["app-1:/data:nocopy", "backups:/backups:nocopy", "kontiki:/kontiki:ro"]
  app-2:
    <<: *member
    hostname: app-2
    ports: ["127.0.0.1:8003:3000"]
    volumes: ["app-2:/data:nocopy", "backups:/backups:nocopy", "kontiki:/kontiki:ro"]

volumes:
  # Each version has a volume of its own, so an upgrade changes no file of a running node.
  kontiki:
    name: ${COMPOSE_PROJECT_NAME}_kontiki-${KONTIKI_VERSION}
  app-0:
  app-1:
  app-2:
  backups:
