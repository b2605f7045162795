// Strapi 5 with articles and their authors. Its admin pages are not built.

import { call, commandOfRow, filesOf, PRELOAD_PAGE, type Product, writeFiles } from './product.ts';

const SECRET = "'only-for-this-trial'";

function contentType(name: string, attributes: object): Record<string, string> {
  const uid = `'api::${name}.${name}'`;
  const factories = "module.exports = require('@strapi/strapi').factories";
  const info = { singularName: name, pluralName: `${name}s`, displayName: name };
  const schema = { kind: 'collectionType', collectionName: `${name}s`, info, attributes };
  return {
    [`src/api/${name}/content-types/${name}/schema.json`]: JSON.stringify(schema),
    [`src/api/${name}/controllers/${name}.js`]: `${factories}.createCoreController(${uid});`,
    [`src/api/${name}/services/${name}.js`]: `${factories}.createCoreService(${uid});`,
    [`src/api/${name}/routes/${name}.js`]: `${factories}.createCoreRouter(${uid});`,
  };
}

const FILES = {
  'config/server.js': `module.exports = ({ env }) => ({
    host: env('HOST'), port: env.int('PORT'), app: { keys: [${SECRET}] }, logger: { updates: { enabled: false } } });`,
  'config/admin.js': `module.exports = {
    serveAdminPanel: false, auth: { secret: ${SECRET} }, apiToken: { salt: ${SECRET} },
    transfer: { token: { salt: ${SECRET} } }, secrets: { encryptionKey: ${SECRET} } };`,
  'config/database.js': `module.exports = {
    connection: { client: 'sqlite', connection: { filename: 'data.db' }, useNullAsDefault: true } };`,
  'config/middlewares.js': `module.exports =
    ['errors', 'security', 'cors', 'query', 'body', 'session', 'favicon', 'public'].map(name => 'strapi::' + name);`,
  // A route without authentication would refuse the relation.
  'src/index.js': `module.exports = { register({ strapi }) {
    strapi.get('auth').register('content-api', { name: 'anyone', authenticate: () => ({ authenticated: true }), verify() {} });
  } };`,
  'public/uploads/.keep': '',
  'favicon.png': '',
  ...contentType('author', { name: { type: 'string' } }),
  ...contentType('article', {
    title: { type: 'string' },
    author: { type: 'relation', relation: 'manyToOne', target: 'api::author.author' },
  }),
};

export const STRAPI: Product = {
  name: 'strapi',
  manifest: {
    name: 'strapi-trial',
    dependencies: {
      '@strapi/strapi': '5.61.0',
      'better-sqlite3': '13.2.0',
      react: '^18.0.0',
      'react-dom': '^18.0.0',
      'react-router-dom': '^6.30.3',
      'styled-components': '^6.0.0',
    },
  },
  variables: { NODE_ENV: 'production', STRAPI_TELEMETRY_DISABLED: 'true' },
  create: project => writeFiles(project, { ...FILES, ...filesOf(PRELOAD_PAGE) }),
  command: () => commandOfRow('Strapi'),
  add: (url, title) => call(`${url}/api/articles`, { data: { title } }),
  async titles(url, page) {
    const query = `sort=id&pagination[page]=${page}&pagination[pageSize]=100`;
    const { data } = await call<{ data: { title: string }[] }>(`${url}/api/articles?${query}`);
    return data.map(({ title }) => title);
  },
};
