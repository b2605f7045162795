// Small optional files beside the log. Releases that do not know them ignore them.
//
//   diverged   why this node's history conflicts with its cluster's (docs/adr/0023); `kontiki recover` removes it
//   answers    checksums of the state machine's recent results, compared after a restart (docs/adr/0015)

import { adviceText } from '../../base/advice/advice.ts';
import { DIVERGED_ADVICE } from '../../base/advice/stored-data.ts';
import { LIBRARY_WORDING } from '../../base/advice/wording.ts';
import type { Disk } from './disk.ts';
import { replaceFile } from './identity.ts';
import type { NoteName, Notes } from './log-store.ts';

const NAMES: readonly NoteName[] = ['diverged', 'answers'];
const NOTE_BYTES_MAX = 4 * 1024 * 1024;
const ANY_PROGRAM = {
  rejoining: 'start the member again (an embedded node with `rejoin: true`)',
  recovery: '`kontiki recover` or recoverCluster()',
};

/** Reads the files that exist. `names` lists the data directory. */
export async function readNotes(disk: Disk, names: readonly string[]): Promise<Notes> {
  const notes: { [name in NoteName]?: string } = {};
  for (const name of NAMES) {
    if (!names.includes(name)) continue;
    const file = await disk.open(name, 'never');
    const bytes = await file.read(0, Math.min(await file.size(), NOTE_BYTES_MAX));
    await file.close();
    notes[name] = new TextDecoder().decode(bytes);
  }
  if (notes.diverged?.replaceAll('\0', '').trim() === '') notes.diverged = noReason(disk);
  return notes;
}

/** The file keeps the node stopped even if it has lost its content. */
function noReason(disk: Disk): string {
  const advice = adviceText(DIVERGED_ADVICE, { ...LIBRARY_WORDING, ...ANY_PROGRAM });
  return `${disk.describe('diverged')} shows that this member's history differs from its cluster's, and the log of an earlier run says where. This member keeps its data. ${advice}.`;
}

/** Durably replaces the file; null removes it. */
export async function writeNote(disk: Disk, name: string, text: string | null): Promise<void> {
  if (text !== null) return replaceFile(disk, name, text);
  if (!(await disk.list('')).includes(name)) return;
  await disk.remove(name);
  await disk.syncDir('');
}
