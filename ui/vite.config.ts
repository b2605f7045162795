import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { defineConfig, type Plugin } from 'vite';
import { MUTANTS } from '../test/verify/mutants/mutants.ts';
import { plant } from '../test/verify/mutants/plant.ts';
import { BROKEN_RULES, type BrokenCores, type Piece } from './broken.ts';
import { LOG_READERS_FILE, LOG_READERS_SOURCE } from './log-readers.ts';
import { RULES_PAGE, rulesPage } from './rules-page.ts';

const root = import.meta.dirname;
const outDir = resolve(root, '../dist/ui');

const CORE = resolve(root, '../src/core/engine/raft/raft.ts');
const RULES = resolve(root, '../docs/internals/figure-2.md');

/** What few visitors need, beside the page: the cores with a rule taken out, the simulator and the rules. */
function partsOnDemand(): Plugin {
  return {
    name: 'parts-on-demand',
    apply: 'build',
    async closeBundle() {
      writeFileSync(resolve(outDir, RULES_PAGE), rulesPage(readFileSync(RULES, 'utf8')));
      writeFileSync(resolve(outDir, 'broken-cores.json'), JSON.stringify(await brokenCores()));
      writeFileSync(
        resolve(outDir, 'simulator.js'),
        await bundled('simulator', [], resolve(root, '../src/verify/sim/run.ts'), true),
      );
    },
  };
}

/** Unlike the other parts, these are also served during development. */
function logReaders(): Plugin {
  const script = async (): Promise<string> => {
    const source = await bundled('log-readers', [], resolve(root, 'engine/log-file.ts'), true);
    return `globalThis.${LOG_READERS_SOURCE} = ${JSON.stringify(source)};\n`;
  };
  return {
    name: 'log-readers',
    async writeBundle() {
      writeFileSync(resolve(outDir, LOG_READERS_FILE), await script());
    },
    configureServer({ middlewares }) {
      middlewares.use(`/${LOG_READERS_FILE}`, (_, response, fail) => {
        response.setHeader('content-type', 'text/javascript');
        script().then(text => response.end(text), fail);
      });
    },
  };
}

/** One core, and for each rule the piece in which the core without it differs. */
async function brokenCores(): Promise<BrokenCores> {
  const core = await bundled('core', [], CORE);
  const pieces = await Promise.all(
    Object.values(BROKEN_RULES)
      .flatMap(rules => Object.keys(rules))
      .map(async name => {
        const mutant = MUTANTS.find(known => known.name === name);
        if (mutant === undefined) throw new Error(`no planted bug is called ${name}`);
        return [name, pieceOf(core, await bundled(name, mutant.edits, CORE))] as const;
      }),
  );
  return { core, pieces: Object.fromEntries(pieces) };
}

function pieceOf(core: string, broken: string): Piece {
  const shorter = Math.min(core.length, broken.length);
  let from = 0;
  while (from < shorter && core[from] === broken[from]) from += 1;
  let after = 0;
  while (after < shorter - from && core.at(-1 - after) === broken.at(-1 - after)) after += 1;
  return { from, to: core.length - after, text: broken.slice(from, broken.length - after) };
}

/** `isShort`: with short names, which a single edit may change in all of the text. */
async function bundled(
  name: string,
  edits: Parameters<typeof plant>[0],
  program: string,
  isShort = false,
): Promise<string> {
  const outfile = resolve(outDir, `${name}.part.js`);
  const short = { minifySyntax: true, minifyWhitespace: true, minifyIdentifiers: isShort };
  await plant(edits, program, outfile, { ...short, platform: 'browser' });
  const text = readFileSync(outfile, 'utf8');
  rmSync(outfile);
  return text;
}

/** A page opened from a folder may run plain scripts of its folder, and no modules. */
function plainScript(): Plugin {
  return {
    name: 'plain-script',
    apply: 'build',
    transformIndexHtml: {
      order: 'post',
      handler: html =>
        html.replaceAll(' type="module" crossorigin', ' defer').replaceAll(' crossorigin', ''),
    },
  };
}

export default defineConfig({
  root,
  // Works from any folder of any web server.
  base: './',
  envPrefix: 'KONTIKI_PLAYGROUND_',
  build: {
    outDir,
    emptyOutDir: true,
    license: { fileName: 'NOTICES.md' },
    target: 'es2022',
    modulePreload: { polyfill: false },
    rolldownOptions: { output: { format: 'iife' } },
  },
  worker: { format: 'iife' },
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  plugins: [partsOnDemand(), logReaders(), plainScript()],
});
