// Payload 3 in Next.js, with its REST API and without its admin pages.

import { execSync } from 'node:child_process';
import { commandsIn, samplesOf } from '../../compat/docs/pages.ts';
import { call, filesOf, type Product, writeFiles } from './product.ts';

const PAGE = 'docs/guide/payload.md';

/** The files that the recipe takes for granted. */
const FILES = {
  'collections.js': `
    const anyone = () => true;
    const fields = [{ name: 'title', type: 'text' }];
    export const collections = [{ slug: 'articles', fields, access: { read: anyone, create: anyone } }];`,
  'app/api/[...slug]/route.js': `
    import { REST_GET, REST_POST } from '@payloadcms/next/routes';
    import config from '../../../payload.config.js';
    export const GET = REST_GET(config);
    export const POST = REST_POST(config);`,
  'tsconfig.json': JSON.stringify({
    compilerOptions: {
      allowJs: true,
      skipLibCheck: true,
      module: 'esnext',
      moduleResolution: 'bundler',
    },
    include: ['next-env.d.ts'],
  }),
};

const VARIABLES = { NEXT_TELEMETRY_DISABLED: '1', PAYLOAD_SECRET: 'only-for-this-trial' };

export const PAYLOAD: Product = {
  name: 'payload',
  manifest: {
    name: 'payload-trial',
    type: 'module',
    dependencies: {
      payload: '3.90.2',
      '@payloadcms/db-sqlite': '3.90.2',
      '@payloadcms/next': '3.90.2',
      '@types/node': '^24',
      '@types/react': '^19',
      typescript: '^5',
      graphql: '^16.8.1',
      next: '^16.4.5',
      react: '^19',
      'react-dom': '^19',
    },
  },
  variables: VARIABLES,
  create(project) {
    const files = filesOf(PAGE);
    // Payload's telemetry has no variable.
    const config = files['payload.config.js']!.replace('collections,', '$& telemetry: false,');
    const cluster = filesOf('docs/guide/orms.md')['cluster.js']!;
    writeFiles(project, { ...FILES, ...files, 'payload.config.js': config, 'cluster.js': cluster });
    const env = { ...process.env, ...VARIABLES };
    for (const line of commandsIn(samplesOf(PAGE, 'sh').slice(0, 1)))
      execSync(line, { cwd: project, env, stdio: 'inherit', timeout: 900_000 });
  },
  command: () => commandsIn(samplesOf(PAGE, 'sh')).find(line => line.startsWith('sh start.sh'))!,
  add: (url, title) => call(`${url}/api/articles`, { title }),
  async titles(url, page) {
    const path = `/api/articles?sort=id&limit=100&page=${page}`;
    const { docs } = await call<{ docs: { title: string }[] }>(url + path);
    return docs.map(({ title }) => title);
  },
};
