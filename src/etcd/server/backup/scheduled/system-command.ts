// Runs --backup-command in a shell, in a process group of its own, so that a timeout ends its child processes too.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { onAbort } from '../../../../core/base/abort.ts';
import type { BackupFile } from '../backup-dir.ts';
import type { Task } from './task.ts';

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 1000;
const PROGRESS_MS = 1000;
const OUTPUT_CHARS_MAX = 2000;
/** A background process may keep the pipes open after the command has exited. */
const LAST_OUTPUT_MS = 200;
const HAS_GROUPS = process.platform !== 'win32';

/**
 * Runs the operator's command for a new backup. Rejects with the end of the command's output. The command itself is not
 * shown, because it may hold a secret.
 */
export async function runBackupCommand(
  { command, timeoutMs }: { readonly command: string; readonly timeoutMs: number },
  { path, revision }: BackupFile,
  task: Task,
): Promise<void> {
  task.signal.throwIfAborted();
  const variables = {
    BACKUP_FILE: path,
    BACKUP_DIR: dirname(path),
    BACKUP_REVISION: `${revision}`,
  };
  const child = spawn(command, {
    shell: true,
    detached: HAS_GROUPS,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...variables },
  });
  const output = collectOutput(child);
  const problem = await supervise(child, timeoutMs, task);
  const text = await output();
  if (problem === null) return;
  task.signal.throwIfAborted();
  throw new Error(
    `--backup-command ${problem}${text === '' ? '' : `. Its output ends with: ${text}`}`,
  );
}

/** Resolves to null if the command succeeded. */
async function supervise(
  child: ChildProcess,
  timeoutMs: number,
  task: Task,
): Promise<string | null> {
  let ending = null as Promise<void> | null;
  const end = (): void => {
    ending ??= endGroup(child);
  };
  const timeout = setTimeout(end, timeoutMs);
  const progress = setInterval(() => task.progress('running --backup-command'), PROGRESS_MS);
  const forget = onAbort(task.signal, end);
  try {
    const [code, signal] = await once(child, 'exit');
    if (ending !== null)
      return `did not end within --backup-command-timeout (${timeoutMs / 1000}s)`;
    if (code === 0) return null;
    return signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
  } catch (error) {
    return `could not be started (${(error as Error).message})`;
  } finally {
    clearTimeout(timeout);
    clearInterval(progress);
    forget();
    await ending;
  }
}

async function endGroup(child: ChildProcess): Promise<void> {
  signalGroup(child, 'SIGTERM');
  await sleep(GRACE_MS);
  signalGroup(child, 'SIGKILL');
}

function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (HAS_GROUPS) process.kill(-child.pid!, signal);
    else child.kill(signal);
  } catch {
    // No process is left.
  }
}

/** Returns a function that closes the pipes, and resolves to the end of the output. */
function collectOutput(child: ChildProcess): () => Promise<string> {
  const pipes = [child.stdout, child.stderr];
  const closed = new Promise(resolve => child.once('close', resolve));
  let text = '';
  for (const pipe of pipes) {
    pipe?.setEncoding('utf8').on('data', chunk => {
      text = (text + chunk).slice(-OUTPUT_CHARS_MAX);
    });
  }
  return async () => {
    await Promise.race([closed, sleep(LAST_OUTPUT_MS)]);
    for (const pipe of pipes) pipe?.destroy();
    return text.trim();
  };
}
