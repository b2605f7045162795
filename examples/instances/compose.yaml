# The image `orders` runs `node server.mjs`.
# SECRET=$(openssl rand -hex 32) docker compose up --scale app=5
services:
  app:
    image: orders
    environment:
      PEERS: app
      HOST: 0.0.0.0
      SECRET: ${SECRET:?}
    deploy:
      replicas: 3
    restart: on-failure
    stop_grace_period: 30s
