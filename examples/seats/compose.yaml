# Three members on one machine. Build the image with the Dockerfile, and create the secret once:
#   echo "SECRET=$(openssl rand -hex 32)" > .env
#   docker compose up -d --wait
#   echo "HAS_DATA=true" >> .env
x-member: &member
  image: seats:1
  environment:
    # Each member finds its entry by its host name.
    KONTIKI_PEERS: seats-0,seats-1,seats-2
    KONTIKI_SECRET: ${SECRET:?put SECRET into .env}
    KONTIKI_REFUSE_EMPTY_CLUSTER: ${HAS_DATA:-false}
    # Optional, for `kontiki sql --write`.
    KONTIKI_SQL_TOKEN: ${SQL_TOKEN:-}
    # On one machine a volume does. Copy it elsewhere, or set BACKUP_BUCKET and the AWS_* variables instead.
    BACKUP_DIR: /backups
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:3000/ready').then(r=>process.exit(r.ok?0:1))"]
    interval: 5s
    start_period: 60s

services:
  seats-0:
    <<: *member
    hostname: seats-0
    ports: ["127.0.0.1:8001:3000"]
    volumes: ["seats-0:/data", "backups:/backups"]
  seats-1:
    <<: *member
    hostname: seats-1
    ports: ["127.0.0.1:8002:3000"]
    volumes: ["seats-1:/data", "backups:/backups"]
  seats-2:
    <<: *member
    hostname: seats-2
    ports: ["127.0.0.1:8003:3000"]
    volumes: ["seats-2:/data", "backups:/backups"]

volumes:
  seats-0:
  seats-1:
  seats-2:
  backups:
