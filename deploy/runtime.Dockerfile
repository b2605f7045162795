# The self-contained build, which runs `kontiki run` in an application's own image. In the root of a clone:
#   docker build -f deploy/runtime.Dockerfile -t kontiki-runtime:0.14.0 .
# With `--target archive --output build` in place of the tag, the result is the archive in the folder `build`.
FROM node:26 AS build
WORKDIR /source
COPY package.json package-lock.json ./
# Not `npm ci`, which insists on a lock entry for the optional packages of every platform. The versions are the locked ones.
RUN npm install --ignore-scripts --no-save --no-audit --no-fund
COPY . .
RUN node scripts/runtime.mjs

FROM scratch AS archive
COPY --from=build /source/build/*.tar.gz /

FROM scratch
LABEL org.opencontainers.image.title="Kontiki runtime" \
      org.opencontainers.image.description="Kontiki's command line with its own Node, for any Linux image"
COPY --from=build /source/build/kontiki /kontiki
# The chart's Jobs run `node`.
ENV PATH=/kontiki/bin
USER 1000:1000
ENTRYPOINT ["/kontiki/bin/kontiki"]
