// `npm run bench`: builds what is missing, then runs bench/server.ts; `npm run bench -- scale` and
// the name of any other file in bench/ run that one. Further arguments go to it. `--peer` without
// a load of one's own runs the table of bench/versus.ts.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { answerHelp, bin, ensureBuilt, ensureInstalled, root, run } from './lib.mjs';

answerHelp(`npm run bench -- [NAME] [OPTION ...]
Measures a three-node server, or runs bench/NAME.ts. bench/README.md has the names, options and methods.`);
const [first, ...rest] = process.argv.slice(2);
const named = first !== undefined && existsSync(join(root, 'bench', `${first}.ts`));
const args = named || first === undefined ? rest : [first, ...rest];
const has = flags => args.some(arg => flags.includes(arg.split('=')[0]));
const OWN_LOAD = ['--kinds', '--clients', '--conns', '--targets', '--value', '--profile'];
const usual = has(['--peer']) && !has(OWN_LOAD) ? 'versus' : 'server';
const file = named ? first : usual;

ensureInstalled();
ensureBuilt();
run(bin('tsx'), [join('bench', `${file}.ts`), ...args]);
