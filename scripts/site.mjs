// `npm run site`. Its tools are in site/, so that nobody else installs them.
// A dead link fails the build. KONTIKI_SOURCE_URL is the base of links to other files of the repository.

import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  answerHelp,
  ensureBuilt,
  ensureInstalled,
  packageJson,
  refuseUnknown,
  root,
  run,
} from './lib.mjs';
import { sourceOf } from './package/entry-source.mjs';

const USAGE = `npm run site -- [build | dev | preview]
  build    builds the documentation site, with the API reference and the playground (default)
  dev      serves it, and follows changes of site/
  preview  serves what was built`;
answerHelp(USAGE);
refuseUnknown(['build', 'dev', 'preview'], USAGE);
const [command = 'build'] = process.argv.slice(2);
const site = join(root, 'site');
const pages = join(site, 'pages');
const tool = name => join(site, 'node_modules/.bin', name);

if (!existsSync(tool('vitepress'))) {
  run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: site });
}
if (command !== 'preview') {
  rmSync(pages, { recursive: true, force: true });
  mkdirSync(pages);
  cpSync(join(root, 'docs'), pages, { recursive: true });
  // Imported here, so that a Node without TypeScript gets the message about its version first.
  const { OUTSIDE_PAGES } = await import('../site/.vitepress/outside-pages.ts');
  for (const [file, path] of OUTSIDE_PAGES) cpSync(join(root, file), join(pages, path));
  reference();
  downloads();
}
run(tool('vitepress'), [command, site]);

/** The playground and the alert rules, which the site serves as they are. */
function downloads() {
  ensureInstalled();
  ensureBuilt();
  cpSync(join(root, 'dist/ui'), join(pages, 'public/playground'), { recursive: true });
  for (const name of ['alerts.yml', 'library-alerts.yml'])
    cpSync(join(root, 'docs', name), join(pages, 'public', name));
}

/** One page for each name that a program can import. */
function reference() {
  const entries = Object.values(packageJson().exports)
    .filter(({ types }) => types !== undefined)
    .map(({ types }) => `src/${sourceOf(types.slice('./dist/'.length, -'.d.ts'.length))}.ts`);
  const options = {
    plugin: 'typedoc-plugin-markdown',
    tsconfig: 'tsconfig.build.json',
    out: join(pages, 'api'),
    entryFileName: 'index.md',
    readme: 'none',
    logLevel: 'Error',
    excludePrivate: 'true',
    disableSources: 'true',
  };
  const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
  run(tool('typedoc'), [...flags, ...entries]);
}
