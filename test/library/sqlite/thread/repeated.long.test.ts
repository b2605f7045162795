// The tests in virtual time that run in both modes.

import { repeatWithThread } from './repeat.ts';

repeatWithThread(['crashes', 'lock-handover', 'callers/result-order']);
