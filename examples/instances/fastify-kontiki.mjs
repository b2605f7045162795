// A Fastify plugin: `app.kontiki` is a node that ends with the application, and `/ready` is its readiness probe.

import { createNode } from 'kontiki';

export default async function kontiki(app, options) {
  const node = await createNode({ logger: app.log, ...options });
  app.decorate('kontiki', node);
  app.addHook('onClose', () => node.close());
  app.get('/ready', { logLevel: 'warn' }, (_, reply) => {
    const health = node.health();
    reply.code(health.isReady ? 200 : 503).send(health);
  });
}

// The decoration is for the whole application, not for this plugin alone.
kontiki[Symbol.for('skip-override')] = true;
