// An hour of mixed work, and its final state rebuilt from the audit logs:
//   npx tsx test/etcd/server/audit-log.ts [--minutes 60]

import { parseArgs } from 'node:util';
import { auditedWork } from '../../support/audited-work.ts';

const MINUTES_A_KILL = 5;

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '60' } } });
const minutes = Number(values.minutes);
if (!(minutes > 0)) throw new Error('--minutes must be a positive number');
const rounds = Math.ceil(minutes / MINUTES_A_KILL);
const found = await auditedWork({ rounds, roundMs: (minutes * 60_000) / rounds });
console.log(`${minutes} minutes, ${rounds} leaders killed: the logs give the final state.`, found);
