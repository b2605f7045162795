// The tests on files and with processes that run in both modes.

import { repeatWithThread } from './repeat.ts';

repeatWithThread([
  'files',
  'processes',
  'migrations',
  'deploys',
  'bulk',
  'import-export',
  'callers/concurrent',
  'continuous/faults',
  'continuous/forks',
  'continuous/model',
]);
