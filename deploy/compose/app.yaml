# Three nodes of your application on one machine. docs/operate/deploy-with-disks.md has the steps.
x-member: &member
  image: ${IMAGE:?put IMAGE into .env}
  environment:
    HOST: 0.0.0.0
    PORT: 3000
    DATA_DIR: /data/node
    IMPORT_FROM: ${IMPORT_FROM:-}
    # On one machine a volume does. Copy it elsewhere, or set BACKUP_BUCKET and the AWS_* variables instead.
    BACKUP_DIR: /backups
    # Each member finds its entry by its host name.
    KONTIKI_PEERS: app-0,app-1,app-2
    KONTIKI_SECRET: ${SECRET:?put SECRET into .env}
    KONTIKI_REFUSE_EMPTY_CLUSTER: ${HAS_DATA:-false}
    KONTIKI_ADMIN_PORT: 3001
    # Optional, for `kontiki sql --write`.
    KONTIKI_SQL_TOKEN: ${SQL_TOKEN:-}
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test:
      [
        CMD,
        env,
        NODE_OPTIONS=,
        node,
        -e,
        "fetch('http://127.0.0.1:3000/ready').then(r=>process.exit(r.ok?0:1))",
      ]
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
