// The logs as the paper prints them: a row for each server, a column for each index.

import type { Cell, Frame, NamedEntries, PeerView, ServerView } from '../engine/frame.ts';
import { chosenServer, nameOf, shown, words } from './store.ts';

const COLUMNS_MAX = 12;
/** With longer commands, only a few columns are visible without scrolling. */
const SHORT_TEXT_MAX = 10;
const CELL_STATES = ['committed', 'uncommitted', 'notDurable', 'conflict', 'applied'] as const;
type CellState = (typeof CELL_STATES)[number];

export function Logs() {
  const { frame } = shown.value!;
  const { ui } = words.value;
  const leader = newestLeader(frame);
  const named = namedInstead(frame);
  const indexes = named?.indexes ?? columnsOf(frame);
  return (
    <section class={named ? 'logs named' : 'logs'} aria-label={ui.logs}>
      <div class="scroll" tabIndex={0} role="group" aria-label={ui.logs}>
        <table style={{ '--columns': indexes.length }}>
          <thead>
            <tr>
              <td />
              {indexes.map(index => (
                <th scope="col" key={index}>
                  {index}
                </th>
              ))}
              <td />
            </tr>
          </thead>
          <tbody>
            {frame.servers.map(server => (
              <Row key={server.id} {...{ server, leader, indexes, named }} />
            ))}
          </tbody>
        </table>
      </div>
      {named && <p class="legend">{ui.namedEntries}</p>}
      <Legend />
    </section>
  );
}

function newestLeader({ servers }: Frame): ServerView | undefined {
  const leaders = servers.filter(({ up, role }) => up && role === 'leader');
  return leaders.sort((a, b) => b.term - a.term)[0];
}

/** The newest indexes, and one more for what comes next. */
function columnsOf({ servers }: Frame): number[] {
  const last = Math.max(...servers.map(({ base, cells }) => base.index + cells.length));
  const end = Math.max(last + 1, 6);
  const first = Math.max(1, end - COLUMNS_MAX);
  return Array.from({ length: end - first + 1 }, (_, i) => first + i);
}

/** The entries that a verdict names replace the newest ones, unless they are easy to see among those. */
function namedInstead(frame: Frame): NamedEntries | undefined {
  const { named, servers } = frame;
  const isOld = named !== undefined && named.indexes[0]! < columnsOf(frame)[0]!;
  const isWide = servers.some(({ cells }) =>
    cells.some(({ text }) => text.length > SHORT_TEXT_MAX),
  );
  return isOld || isWide ? named : undefined;
}

interface RowParts {
  readonly named: NamedEntries | undefined;
  readonly server: ServerView;
  readonly leader: ServerView | undefined;
  readonly indexes: readonly number[];
}

function Row({ server, leader, indexes, named }: RowParts) {
  const peer = leader?.peers.find(({ id }) => id === server.id);
  const { id, up, base } = server;
  return (
    <tr class={`${up ? '' : 'down'} ${chosenServer.value === id ? 'chosen' : ''}`}>
      <th scope="row">{nameOf(id)}</th>
      {indexes.map((index, column) => {
        const cell = named ? named.cells[id - 1]![column] : server.cells[index - base.index - 1];
        const isOther = cell !== undefined && differs(cell, leader);
        return <Entry key={index} {...{ server, index, cell, peer, isOther }} />;
      })}
      <td class="data">{server.isLogUnknown ? '?' : server.data}</td>
    </tr>
  );
}

function differs(cell: Cell, leader: ServerView | undefined): boolean {
  if (leader === undefined || leader.isLogUnknown) return false;
  const place = cell.index - leader.base.index - 1;
  return place >= 0 && leader.cells[place]?.term !== cell.term;
}

interface EntryParts {
  readonly server: ServerView;
  readonly index: number;
  readonly cell: Cell | undefined;
  readonly peer: PeerView | undefined;
  readonly isOther: boolean;
}

function Entry({ server, index, cell, peer, isOther }: EntryParts) {
  const { ui } = words.value;
  const mark = peer?.next === index ? '△' : peer?.match === index ? '●' : '';
  if (cell === undefined) {
    const inSnapshot = index <= server.base.index;
    return (
      <td class={inSnapshot ? 'compacted' : 'none'} title={inSnapshot ? ui.snapshotTo : undefined}>
        <span class="mark">{mark}</span>
      </td>
    );
  }
  const states: CellState[] = [index <= server.commit ? 'committed' : 'uncommitted'];
  if (index > server.stable) states.push('notDurable');
  if (index <= server.applied) states.push('applied');
  if (isOther) states.push('conflict');
  return (
    <td class={`entry tinted ${states.join(' ')}`} style={{ '--term': cell.term }}>
      <div key={cell.term}>
        <b>{cell.term}</b>
        <span>{cell.text || (cell.kind === 'noop' ? '∅' : '')}</span>
      </div>
      <span class="mark">{mark}</span>
      <span class="hidden">{states.map(state => ui[state]).join(', ')}</span>
    </td>
  );
}

function Legend() {
  const { ui } = words.value;
  return (
    <p class="legend">
      {CELL_STATES.map(name => (
        <span key={name}>
          <i class={`sample tinted ${name}`} style={{ '--term': 1 }} /> {ui[name]}
        </span>
      ))}
      <span>{ui.nextMatch}</span>
    </p>
  );
}
