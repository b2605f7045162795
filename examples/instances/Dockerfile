# In a copy of this folder, with the tarball that `npm pack` makes in a clone of Kontiki:
#   npm install --prefix . fastify ./kontiki-0.14.0.tgz
#   docker build -t orders:1 .
FROM node:26-slim
WORKDIR /app
COPY node_modules node_modules
COPY server.mjs ./
# A new Docker volume gets the owner of this directory.
RUN mkdir /checkpoint && chown 1000:1000 /checkpoint
USER 1000:1000
# `::` accepts IPv4 and IPv6. On a kernel without IPv6, set HOST=0.0.0.0.
ENV NODE_ENV=production HOST=:: KONTIKI_STORE=/checkpoint
EXPOSE 3000 7000
# Node is process 1 and receives SIGTERM. A shell in between would not pass it on.
CMD ["node", "server.mjs"]
