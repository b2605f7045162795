// The file `outvoted` keeps the verdicts of the store check across restarts. It lies in the database's folder, so that it
// is set aside with the store. Older releases ignore it.

import { textOf } from '../../../core/base/bytes.ts';
import { writeDurably } from '../../../core/base/durable-files.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Host } from '../../../core/base/host.ts';
import { join } from '../../../core/base/path.ts';
import type { Logger } from '../config/logger.ts';

const VERSION = 1;

/** The revision at which each outvoted member differed, by member id. */
export type Outvoted = ReadonlyMap<number, number>;

export interface OutvotedFile {
  /** A damaged or newer file counts as empty. The first comparison after the start then decides again. */
  read(): Outvoted;
  /** Returns false if the file could not be written. */
  write(outvoted: Outvoted): boolean;
}

export function outvotedFile(
  host: Host,
  directory: string,
  logger: Pick<Logger, 'warn'>,
): OutvotedFile {
  const path = join(directory, 'outvoted');
  return {
    read() {
      try {
        const { version, members } = JSON.parse(textOf(host.files.readFileSync(path)));
        return new Map(version === VERSION ? members : []);
      } catch {
        return new Map();
      }
    },
    write(outvoted) {
      try {
        writeDurably(host, path, encodeOutvoted(outvoted));
        return true;
      } catch (error) {
        logger.warn('could not save the CORRUPT alarms for the next start. Check the disk', {
          error: messageOf(error),
        });
        return false;
      }
    },
  };
}

export function encodeOutvoted(outvoted: Outvoted): string {
  return JSON.stringify({ version: VERSION, members: [...outvoted] });
}
