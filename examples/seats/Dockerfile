# In a copy of this folder, with the tarball that `npm pack` makes in a clone of Kontiki:
#   npm install --prefix . express drizzle-orm @libsql/client @aws-sdk/client-s3 ./kontiki-0.14.0.tgz
#   docker build -t seats:1 .
FROM node:26-slim
WORKDIR /app
COPY node_modules node_modules
COPY drizzle drizzle
COPY app.mjs db.mjs schema.mjs server.mjs ./
# A new Docker volume gets the owner of its directory.
RUN mkdir /data /backups && chown 1000:1000 /data /backups
USER 1000:1000
ENV NODE_ENV=production
# The operator's commands: kontiki status --url http://127.0.0.1:3001
ENV PATH=/app/node_modules/.bin:$PATH
EXPOSE 3000 7000
# Node is process 1 and receives SIGTERM. A shell in between would not pass it on.
CMD ["node", "server.mjs"]
