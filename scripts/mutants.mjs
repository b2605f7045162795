import { answerHelp, bin, ensureInstalled, run } from './lib.mjs';

answerHelp(`npm run mutants -- [OPTION ...]
Plants each bug of test/verify/mutants, and checks that the simulator finds it.
  --only NAME,NAME  only these bugs
  --seeds N         the most seeds for each bug (2000)
  --jobs N          bugs at a time (2)
  --property ID     judge only this property
  --write           search from seed 1, and rewrite the rows in test/verify/mutants/README.md`);
ensureInstalled();
run(bin('tsx'), ['scripts/mutants.ts', ...process.argv.slice(2)]);
