// Gives the launcher's machine a view of the data in the local state.

import { FORMATS, HOLES_FORMAT, LAST_NUMBER, type Pointer } from '../../run-format/page-tables.ts';
import type { RunState } from '../state/run-state.ts';
import type { StoredPages } from './site.ts';

/** The cluster's data as of the pointer's batch. Its reads throw once the signal is aborted. */
export function storedFile(state: RunState, pointer: Pointer, signal?: AbortSignal): StoredPages {
  const { batch, pageSize, pageCount } = pointer;
  const { access } = state.roster;
  const isFolder = pointer.format === FORMATS.folder;
  const open = (): RunState => {
    signal?.throwIfAborted();
    return state;
  };
  const checkIsCurrent = (): void => {
    if (open().pointer.batch !== batch) throw new Error('another node has changed the data');
  };
  return {
    batch,
    pageSize,
    pageCount,
    isFolder,
    access,
    checkIsCurrent,
    generation: state.outages,
    chunk(first) {
      checkIsCurrent();
      return state.chunk(batch, { id: 0, pageSize, pageCount }, first);
    },
    blocks: (file, first) => open().chunk(batch, file, first),
    stagedBlocks: (file, first) => open().chunk(LAST_NUMBER, file, first),
    nextStagedBlock: (id, first) => open().nextBlockWithRow(id, first),
    mayOmitZeros: () => state.clusterFormat >= HOLES_FORMAT,
    rowsAfter: key => open().rowsAfter(batch, key),
    entriesAfter: key => open().entriesAfter(batch, key),
  };
}
