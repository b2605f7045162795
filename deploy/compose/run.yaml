# Three nodes of `kontiki run` on one machine. docs/operate/deploy-with-disks.md has the steps.
# The image's --dir must be a subfolder of the volume /data, such as /data/app.
x-member: &member
  image: ${IMAGE:?put IMAGE into .env}
  environment:
    KONTIKI_RELEASE: ${IMAGE}
    KONTIKI_DATA_DIR: /data/node
    # On one machine a volume does. Copy it elsewhere, or set s3://BUCKET/PREFIX and the AWS_* variables instead.
    KONTIKI_BACKUP: /backups
    # Each member finds its entry by its host name.
    KONTIKI_PEERS: app-0,app-1,app-2
    KONTIKI_SECRET: ${SECRET:?put SECRET into .env}
    KONTIKI_SQL_TOKEN: ${SQL_TOKEN:?put SQL_TOKEN into .env}
    # The addresses from which your reverse proxy reaches the containers, or `none` if clients connect directly.
    KONTIKI_PROXIES: ${PROXIES:?put PROXIES into .env, with the addresses of your reverse proxy or none}
    KONTIKI_REFUSE_EMPTY_CLUSTER: ${HAS_DATA:-false}
    KONTIKI_ADMIN_PORT: 3001
    PORT: 3000
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - fetch('http://127.0.0.1:3000/_kontiki/ready').then(r=>process.exit(r.ok?0:1))
    interval: 5s
    start_period: 10m

services:
  app-0:
    <<: *member
    hostname: app-0
    ports: ["127.0.0.1:8001:3000"]
    volumes: ["app-0:/data", "backups:/backups"]
  app-1:
    <<: *member
    hostname: app-1
    ports: ["127.0.0.1:8002:3000"]
    volumes: ["app-1:/data", "backups:/backups"]
  app-2:
    <<: *member
    hostname: app-2
    ports: ["127.0.0.1:8003:3000"]
    volumes: ["app-2:/data", "backups:/backups"]

volumes:
  app-0:
  app-1:
  app-2:
  backups:
