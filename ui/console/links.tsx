// The members and the links between them: as a ring like the playground's, and as a matrix.

import type { JSX } from 'preact';
import type { MemberRow } from '../../src/shared/console/api.ts';
import { visible } from './bytes.ts';
import { duration, words } from './language.ts';
import type { Words } from './words/en.ts';

const RING_MAX = 7;
const COLUMNS_MAX = 9;
const RADIUS = 88;
const SIZE = 27;
const LABEL_LENGTH_MAX = 5;
const SIGNS = { up: '✓', reversed: '↩', down: '✕', unknown: '?', none: '·' };

type LinkKind = keyof Words['link'];

const votes = ({ role }: MemberRow) => role !== 'learner' && role !== 'guest';

/** The end of a name, which is where the names of pods differ. */
function shortName({ name }: MemberRow): string {
  const shown = [...visible(name)];
  if (shown.length <= LABEL_LENGTH_MAX) return shown.join('');
  const end = shown.slice(-LABEL_LENGTH_MAX).join('');
  return /[^-_.:# ]+$/.exec(end)?.[0] ?? end;
}

function linkKind(from: MemberRow, to: MemberRow): LinkKind {
  const link = from.links.find(one => one.to === to.id);
  if (link !== undefined) return link.state;
  return from.links.length === 0 || (votes(from) && votes(to)) ? 'unknown' : 'none';
}

/** The worse of the two directions. */
function pairKind(a: MemberRow, b: MemberRow): LinkKind {
  const both = [linkKind(a, b), linkKind(b, a)];
  return (
    (['down', 'reversed', 'up', 'none'] as const).find(kind => both.includes(kind)) ?? 'unknown'
  );
}

/** The table beside the ring has the same facts as text. */
export function Ring({
  members,
  term,
}: {
  members: readonly MemberRow[];
  term: number;
}): JSX.Element {
  const w = words.value;
  const drawn = members.length <= RING_MAX ? members : members.filter(votes);
  const places = drawn.map((member, i) => {
    const angle = (2 * Math.PI * i) / drawn.length;
    const radius = drawn.length === 1 ? 0 : RADIUS + 2 * Math.max(0, drawn.length - 3);
    return { member, x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
  });
  const top = Math.min(...places.map(p => p.y));
  const bottom = Math.max(...places.map(p => p.y));
  const margin = SIZE + 22;
  return (
    <div class="ring">
      <svg
        viewBox={`-135 ${top - margin} 270 ${bottom - top + 2 * margin}`}
        aria-hidden="true"
        class="tinted"
        style={{ '--term': term }}
      >
        {places.flatMap((a, i) =>
          places
            .slice(0, i)
            .map(b => (
              <line
                key={`${a.member.id} ${b.member.id}`}
                class={pairKind(a.member, b.member)}
                x1={a.x}
                y1={a.y}
                x2={b.x}
                y2={b.y}
              />
            )),
        )}
        {places.map(({ member, x, y }) => (
          <g
            key={member.id}
            class={member.isReachable ? member.role : 'lost'}
            transform={`translate(${x} ${y})`}
          >
            <title>{visible(member.name)}</title>
            <circle class="halo" r={SIZE + 5} />
            <circle class="body" r={SIZE} />
            {member.role === 'leader' && <circle class="inner" r={SIZE - 4} />}
            <text class="name" y={5}>
              {shortName(member)}
            </text>
            <text class="role" y={(y < -1 ? -1 : 1) * (SIZE + 12) + 4}>
              {member.isReachable ? w.roles[member.role] : w.unreachable}
            </text>
          </g>
        ))}
      </svg>
      {drawn.length < members.length && (
        <p class="soft small">{w.notDrawn(members.length - drawn.length)}</p>
      )}
    </div>
  );
}

export function LinkMatrix({ members }: { readonly members: readonly MemberRow[] }): JSX.Element {
  const w = words.value;
  // Members without a vote need links only to the voters.
  const columns = members.length <= COLUMNS_MAX ? members : members.filter(votes);
  const kinds = new Set(
    members.flatMap(a => columns.filter(b => b !== a).map(b => linkKind(a, b))),
  );
  return (
    <section aria-labelledby="links">
      <h2 id="links">{w.links}</h2>
      <div class="card">
        <div class="scrolls" tabIndex={0} role="group" aria-labelledby="links">
          <table class="matrix">
            <thead>
              <tr>
                <th scope="col">{w.fromTo}</th>
                {columns.map(to => (
                  <th key={to.id} scope="col" title={visible(to.name)}>
                    {shortName(to)}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {members.map(from => (
                <tr key={from.id}>
                  <th scope="row">{visible(from.name)}</th>
                  {columns.map(to =>
                    from === to ? <td key={to.id} /> : <LinkCell key={to.id} from={from} to={to} />,
                  )}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
        <p class="legend soft small" aria-hidden="true">
          {(Object.keys(SIGNS) as LinkKind[])
            .filter(kind => kinds.has(kind))
            .map(kind => (
              <span key={kind}>
                {SIGNS[kind]} {w.link[kind]}
              </span>
            ))}
        </p>
      </div>
    </section>
  );
}

function LinkCell({ from, to }: { readonly from: MemberRow; readonly to: MemberRow }): JSX.Element {
  const kind = linkKind(from, to);
  const { problem = null, roundTripMs = null } = from.links.find(link => link.to === to.id) ?? {};
  const text = words.value.link[kind];
  return (
    <td class={kind} title={problem === null ? text : visible(problem)}>
      <span aria-hidden="true">{SIGNS[kind]}</span>
      <span class="hidden">{text}</span>
      {roundTripMs !== null && <small>{duration(roundTripMs)}</small>}
    </td>
  );
}
