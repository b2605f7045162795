# The server and its command line. In the root of a clone:
#   docker build -f deploy/Dockerfile -t kontiki:0.14.0 .
# Every RUN step is in the first stage, on the builder's platform, so `--platform linux/arm64` needs no emulation.
FROM --platform=$BUILDPLATFORM node:26-slim AS build
WORKDIR /source
COPY package.json package-lock.json ./
# Not `npm ci`, which insists on a lock entry for the optional packages of every platform. The versions are the locked ones.
RUN npm install --ignore-scripts --no-save --no-audit --no-fund
COPY . .
RUN node scripts/build.mjs

# The final image's files, with the runtime packages of the target platform.
ARG TARGETARCH
WORKDIR /image/opt/kontiki
RUN cp -r /source/package.json /source/package-lock.json /source/LICENSE /source/dist . \
 && npm install --omit=dev --ignore-scripts --no-save --no-audit --no-fund \
      --os=linux --cpu="$(echo "$TARGETARCH" | sed s/amd64/x64/)" \
 && test -f node_modules/@lmdb/*/node.napi.glibc.node \
 && find node_modules/@lmdb -name '*.node' ! -name node.napi.glibc.node -delete \
 && find . -type f \( -name '*.ts' -o -name '*.cts' -o -name '*.mts' -o -name '*.map' \) -delete \
 && rm package-lock.json \
 && chmod -R a+rX . && chmod a+x dist/cli/main.js \
 && mkdir -p /image/usr/local/bin \
 && ln -s /opt/kontiki/dist/cli/main.js /image/usr/local/bin/kontiki \
 && install -d -o 1000 -g 1000 /image/data /image/backups

FROM node:26-slim
LABEL org.opencontainers.image.title="Kontiki" \
      org.opencontainers.image.description="A replicated key-value store with the etcd v3 API" \
      org.opencontainers.image.licenses="Apache-2.0"
# The server writes only to /data and /backups. A new Docker volume gets their owner.
COPY --from=build /image /
USER 1000:1000
WORKDIR /data
EXPOSE 2379 2380
# Node is process 1 and receives SIGTERM. A shell in between would not pass it on.
ENTRYPOINT ["kontiki"]
CMD ["serve", "--data-dir=/data", "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://localhost:2379"]
