// `kontiki recover` in a transcript: the real procedure, on the disk of a stopped machine.

import { LIBRARY_WORDING } from '../../../../src/core/base/advice/wording.ts';
import type { KontikiError } from '../../../../src/core/base/errors.ts';
import { type Entry, ORIGIN } from '../../../../src/core/engine/raft/types.ts';
import type { LogStore } from '../../../../src/core/engine/storage/log-store.ts';
import { EMPTY_CONFIG } from '../../../../src/core/members/address-book.ts';
import { forceNewCluster, newestVersion } from '../../../../src/core/replica/lost-quorum.ts';
import type { Disk } from './actor.ts';
import { describePage } from './describe.ts';
import type { Stage } from './stage.ts';

export async function recover(stage: Stage, name: string): Promise<void> {
  const disk = stage.disk(name);
  const store = storeOn(disk, Number.parseInt(name, 10));
  const page = () => newestVersion(store, disk.log);
  const parts = { store, transport: stage.network.transport(store.identity), membership: page() };
  const choices = {
    nameOf: LIBRARY_WORDING.nameOf,
    acceptSecondCluster: false,
    force: '',
    random: stage.random,
  };
  const outcome = forceNewCluster({ ...parts, ...choices }, () => true).then(
    () => `is recovered with ${describePage(page())}`,
    ({ text }: KontikiError) => `is not recovered: ${text.split('. ')[0]}`,
  );
  stage.deliver();
  stage.say(name, await outcome);
}

function storeOn(disk: Disk, nodeId: number): LogStore {
  const store: Partial<LogStore> = {
    identity: { clusterId: 1, nodeId, birth: disk.birth, heir: disk.recovery },
    recovered: {
      hardState: { currentTerm: 1, votedFor: 0, commitIndex: disk.commitIndex },
      snapshot: { last: ORIGIN, config: EMPTY_CONFIG, configIndex: 0 },
      entries: disk.log.map(entry => ({ ...entry, term: 1 }) as Entry),
    },
    append({ entries }, done) {
      disk.log.push(...entries);
      done(null);
    },
    async keepHeir(recovery) {
      disk.recovery = recovery;
    },
    flush() {},
    async close() {},
  };
  return store as LogStore;
}
