# Build the image with the Dockerfile. Create the secret once, because all replicas of all releases must share it:
#   echo "SECRET=$(openssl rand -hex 32)" > .env
#   docker compose up -d
services:
  app:
    image: orders:1
    environment:
      KONTIKI_PEERS: app
      KONTIKI_SECRET: ${SECRET:?put SECRET into .env}
    # Each replica gets a free port of the host; `docker compose ps` shows them.
    ports: ["127.0.0.1::3000"]
    # A release stops all replicas first, so the state reaches the next release through the checkpoint.
    volumes: ["checkpoint:/checkpoint"]
    deploy:
      replicas: 3
    restart: unless-stopped
    # 20 s for running jobs (drainMs), 20 s for the handover (handOverMs), and time for the last checkpoint.
    stop_grace_period: 60s

volumes:
  checkpoint:
