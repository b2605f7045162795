// The state of a real node, on which tests run the launcher's folders without an election or an application.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { DevCluster } from '../../../../src/library/node/dev/dev-cluster.ts';
import { systemSurroundings } from '../../../../src/library/node/open/system-surroundings.ts';
import { removeAt } from '../../../../src/library/run/copy/disk.ts';
import { Gate } from '../../../../src/library/run/launcher/gate.ts';
import type { Changes } from '../../../../src/library/run/launcher/site.ts';
import { storedFile } from '../../../../src/library/run/launcher/stored-file.ts';
import { PageWriter } from '../../../../src/library/run/state/page-writer.ts';
import { RunState } from '../../../../src/library/run/state/run-state.ts';
import { oneWriterDatabase } from '../../../../src/library/sqlite/machine/sqlite-database.ts';

export const NEVER = new AbortController().signal;

export async function oneNode(parent = tmpdir()) {
  const folder = fs.realpathSync(fs.mkdtempSync(join(parent, 'kontiki-folder-')));
  const logger = { info() {}, warn() {}, error() {} };
  const cluster = new DevCluster(
    1,
    { machine: oneWriterDatabase, logger },
    { ...systemSurroundings, schedule: setImmediate },
  );
  const close = async () => {
    if (!fs.existsSync(folder)) return;
    await cluster.close();
    Array.from(removeAt(folder));
  };
  onTestFinished(close);
  await cluster.start();
  const node = cluster.node(1);
  const state = new RunState(node);
  await state.open(roster => roster, NEVER);
  let epoch = 0;
  return {
    folder,
    node,
    state,
    [Symbol.asyncDispose]: close,
    claim: () => PageWriter.claim(state, { cluster: 1, epoch: ++epoch }, NEVER),
    current: () => storedFile(state, state.pointer),
    rows: (where: string) =>
      node.localRead(
        ({ db }) => db.prepare(`SELECT 1 FROM kontiki_run_pages WHERE ${where}`).all().length,
      ),
  };
}

export async function openGate(
  changes: Changes,
  writer: Pick<PageWriter, 'write' | 'tidy' | 'isTidy'>,
) {
  const gate = new Gate({ changes, writer, confirm: async () => {}, ended: new AbortController() });
  await gate.open(roster => roster);
  return gate;
}
