// The flags and variables of `kontiki run` that say what is replicated.

import { checkExpanded } from '../../core/base/system-unexpanded.ts';
import { plainValue, switchValue } from '../../core/base/variables.ts';
import type { DataSettings } from '../../library/run/data.ts';
import { MOVE_RECIPE } from '../../library/run/decisions/data-kind.ts';
import type { Environment } from '../terminal/context.ts';
import { usageError } from '../terminal/report.ts';

export interface DataFlags {
  readonly dir?: string;
  readonly file?: readonly string[];
  readonly ignore?: readonly string[];
  readonly fileOnly: boolean;
  readonly allowStoredPath: boolean;
  readonly filesFrom?: string;
}

/** A comma in braces belongs to a pattern such as `*.{log,tmp}`. */
const SEPARATOR = /,(?![^{}]*\})|\n/;

export function dataSettingsOf(flags: DataFlags, env: Environment): DataSettings {
  const variable = (name: string) => plainValue(env[name] ?? '') || undefined;
  const list = (given: readonly string[] | undefined, name: string): readonly string[] =>
    given ?? (variable(name) ?? '').split(SEPARATOR).map(plainValue).filter(Boolean);
  const dir = flags.dir ?? variable('KONTIKI_DIR');
  const files = list(flags.file, 'KONTIKI_FILE');
  const ignored = list(flags.ignore, 'KONTIKI_IGNORE');
  if (dir !== undefined) checkExpanded('--dir', dir);
  for (const file of files) checkExpanded('--file', file);
  for (const pattern of ignored) checkExpanded('--ignore', pattern);
  if (flags.filesFrom !== undefined || variable('KONTIKI_FILES_FROM') !== undefined)
    throw usageError(
      `Remove --files-from and KONTIKI_FILES_FROM, because a running cluster can no longer gain a folder. If the cluster has its folder, keep --dir. Otherwise go back to --file-only and the earlier --file, and then move with a new cluster (${MOVE_RECIPE}).`,
    );
  const isConfirmed =
    flags.fileOnly || switchValue('KONTIKI_FILE_ONLY', env['KONTIKI_FILE_ONLY']) === true;
  if (dir !== undefined && isConfirmed)
    throw usageError(
      '--dir replicates the whole folder. Remove --file-only and KONTIKI_FILE_ONLY.',
    );
  const allowsStoredPath =
    flags.allowStoredPath ||
    switchValue('KONTIKI_ALLOW_STORED_PATH', env['KONTIKI_ALLOW_STORED_PATH']) === true;
  if (dir !== undefined) return { dir, files, ignored, allowsStoredPath };
  if (files.length === 0)
    throw usageError("Give --dir the folder with the application's data.", [
      'kontiki run --dir data --file data/app.db --ready /health -- npm start',
    ]);
  if (files.length > 1)
    throw usageError('Several files need --dir, with the folder that contains them.');
  if (ignored.length > 0) throw usageError('--ignore needs --dir.');
  if (allowsStoredPath) throw usageError('--allow-stored-path needs --dir.');
  return { file: files[0]!, isConfirmed };
}
