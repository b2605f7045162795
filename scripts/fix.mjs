import { answerHelp, bin, ensureInstalled, run } from './lib.mjs';

answerHelp('npm run fix\nFormats all files, and applies safe lint fixes. Arguments go to Biome.');
ensureInstalled();
run(bin('biome'), ['check', '--write', '.', ...process.argv.slice(2)]);
