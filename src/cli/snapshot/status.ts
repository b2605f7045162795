// `kontiki snapshot status`.

import { systemHost } from '../../core/base/system-host.ts';
import { withSnapshot } from '../../etcd/server/backup/snapshot-file.ts';
import type { CliContext } from '../terminal/context.ts';
import { reporting } from '../terminal/report.ts';
import type { OutputFormat } from '../terminal/session.ts';
import { runSnapshotTask } from './snapshot-task.ts';

export interface CheckFlags {
  readonly output?: OutputFormat;
  readonly skipHashCheck: boolean;
}

export function status(this: CliContext, flags: CheckFlags, file: string): Promise<void> {
  return reporting(this, () =>
    runSnapshotTask(this, {
      file,
      output: flags.output,
      done: 'checked',
      run: pause => withSnapshot(systemHost, file, snapshot => snapshot.check(flags, pause)),
    }),
  );
}
