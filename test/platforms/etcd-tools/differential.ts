// Compares Kontiki with a real etcd, call by call, for many seeds:
//   npx tsx test/platforms/etcd-tools/differential.ts --seeds 1-100 --steps 400
// --etcd names another program than the installed one; "newest" builds it by Go from its module.
// --access compares users, roles, alarms and the routes of the gateway instead, with etcd 3.7 or later.

import { parseArgs } from 'node:util';
import { compareAccess, compareRoutes } from '../../support/differential/access.ts';
import { compareSeed } from '../../support/differential/pair.ts';
import { newestEtcd } from '../../support/newest-etcd.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1-20' },
    steps: { type: 'string', default: '400' },
    access: { type: 'boolean', default: false },
    etcd: { type: 'string', default: 'etcd' },
  },
});
const etcd = values.etcd === 'newest' ? newestEtcd() : values.etcd;
const [first = 1, last = first] = values.seeds.split('-').map(Number);
let different = 0;
for (let seed = first; seed <= last; seed++) {
  try {
    await (values.access ? compareAccess : compareSeed)({
      seed,
      steps: Number(values.steps),
      etcd,
    });
  } catch (error) {
    different += 1;
    console.log(String(error));
  }
}
if (values.access) await compareRoutes(etcd);
console.log(`${last - first + 1} seeds of ${values.steps} steps: ${different} differ`);
process.exit(different === 0 ? 0 : 1);
