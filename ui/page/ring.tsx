// The servers in a circle, and the messages between them.

import type { Flight, Frame, ServerView } from '../engine/frame.ts';
import { clock } from './journey.ts';
import { chosenMessage, chosenServer, isTouched, nameOf, shown, words } from './store.ts';
import { TouchMenu } from './touch.tsx';

const WIDTH = 380;
const HEIGHT = 350;
/** An even number of servers has one right at the bottom, and below it stand its role and its votes. */
const HEIGHT_EVEN = 374;
const CENTER = { x: WIDTH / 2, y: 186 };
const RADIUS = 118;
const SIZE = 27;
/** Between a server and a message that leaves or reaches it. */
const GAP = 10;
/** Messages in opposite directions pass each other at this distance. */
const ASIDE = 7;

interface Point {
  readonly x: number;
  readonly y: number;
}

export function Ring() {
  const { frame, steps, isRecording } = shown.value!;
  const { ui } = words.value;
  const cause = steps.at(-1)?.cause;
  const height = frame.servers.length % 2 === 0 ? HEIGHT_EVEN : HEIGHT;
  const arrived = cause?.kind === 'message' ? cause.flight : null;
  const chosen = placeOf(chosenServer.value, frame.servers.length);
  return (
    <section class="ring" aria-label={ui.cluster}>
      <svg viewBox={`0 0 ${WIDTH} ${height}`} role="group" aria-label={ui.cluster}>
        <Links frame={frame} />
        {frame.servers.map(server => (
          <Server key={server.id} server={server} frame={frame} />
        ))}
        {frame.flights.map(flight => (
          <GuestMessage key={flight.id} flight={flight} frame={frame} />
        ))}
        {arrived !== null && <GuestMessage key={arrived.id} flight={arrived} frame={frame} />}
      </svg>
      <TouchMenu x={chosen.x / WIDTH} y={chosen.y / height} />
      {!isRecording && <p class="hint">{ui.touch}</p>}
    </section>
  );
}

function placeOf(id: number, count: number): Point {
  const angle = ((id - 1) / count) * 2 * Math.PI - Math.PI / 2;
  return { x: CENTER.x + RADIUS * Math.cos(angle), y: CENTER.y + RADIUS * Math.sin(angle) };
}

function Links({ frame: { servers, cuts } }: { frame: Frame }) {
  const pairs = servers.flatMap(a =>
    servers.filter(b => b.id > a.id).map(b => [a.id, b.id] as const),
  );
  return (
    <g aria-hidden="true">
      {pairs.map(([a, b]) => {
        const from = placeOf(a, servers.length);
        const to = placeOf(b, servers.length);
        const lost = Number(cuts.includes(`${a}>${b}`)) + Number(cuts.includes(`${b}>${a}`));
        const kind = ['', 'half', 'cut'][lost];
        return (
          <line
            key={`${a}-${b}`}
            class={`link ${kind}`}
            x1={from.x}
            y1={from.y}
            x2={to.x}
            y2={to.y}
          />
        );
      })}
    </g>
  );
}

function Server({ server, frame }: { server: ServerView; frame: Frame }) {
  const { x, y } = placeOf(server.id, frame.servers.length);
  const { id, up, role, term, halted } = server;
  const kind = halted !== null ? 'halted' : up ? role : 'down';
  // What is written beside a server stands outside the circle, where no messages pass.
  const outside = y > CENTER.y + 1 ? 1 : -1;
  const choose = () => {
    isTouched.value = !isTouched.value || chosenServer.value !== id;
    chosenServer.value = id;
  };
  return (
    <g
      class={`server tinted ${kind}`}
      transform={`translate(${x} ${y})`}
      style={{ '--term': term }}
      role="button"
      tabindex={0}
      aria-pressed={chosenServer.value === id}
      onClick={choose}
      onFocus={({ currentTarget }) => {
        if (currentTarget.matches(':focus-visible') && !isTouched.value) chosenServer.value = id;
      }}
      onKeyDown={event => {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        choose();
      }}
    >
      <circle class="halo" r={SIZE + 9} />
      <Timer server={server} now={frame.at} />
      <circle class="body" r={SIZE} />
      {role === 'leader' && up && <circle class="inner" r={SIZE - 4} />}
      <text class="name" y={-1}>
        {nameOf(id)}
      </text>
      <text class="term" y={13}>
        {words.value.ui.term} {term}
      </text>
      <text class="role" y={outside * (SIZE + 18) + 4}>
        {kind === 'halted' ? words.value.ui.halted : words.value.roles[kind]}
      </text>
      {role.endsWith('andidate') && <Votes server={server} y={outside * (SIZE + 31)} />}
    </g>
  );
}

/** A full ring is the longest election timeout there is. */
const TIMEOUT_MS = 300;

/** What is left of the election timer: the shortest ring runs out first. */
function Timer({ server: { timer }, now }: { server: ServerView; now: number }) {
  if (timer === null) return null;
  const left = Math.min(1, Math.max(0, (timer.to - (clock.value ?? now)) / TIMEOUT_MS));
  const length = 2 * Math.PI * (SIZE + 5);
  return (
    <circle
      class="timer"
      r={SIZE + 5}
      transform="rotate(-90)"
      stroke-dasharray={`${left * length} ${length}`}
    />
  );
}

/** One dot for each voter; full for a vote that has arrived, and for the candidate's own. */
function Votes({ server, y }: { server: ServerView; y: number }) {
  const { id: own, votedFor, votes, config } = server;
  const { voters } = config;
  // The core counts the own vote once the disk has it. Given it is from the beginning.
  const given = new Set(votedFor === own ? [...votes, own] : votes).size;
  return (
    <g class="votes" transform={`translate(${(-(voters.length - 1) * 9) / 2} ${y})`}>
      {voters.map((id, i) => (
        <circle key={id} cx={i * 9} r={3.2} class={i < given ? 'given' : ''} />
      ))}
    </g>
  );
}

function GuestMessage({ flight, frame }: { flight: Flight; frame: Frame }) {
  const { id, from, to, kind, term, granted, sentAt, arrivesAt, lost } = flight;
  const way = ((clock.value ?? frame.at) - sentAt) / Math.max(1, arrivesAt - sentAt);
  // A message on a cut link gets half the way. At its end it fades.
  const end = lost ? 0.5 : 1;
  const opacity = Math.min(1, Math.max(0, 1 - 4 * (way - end)));
  const { x, y } = between(
    placeOf(from, frame.servers.length),
    placeOf(to, frame.servers.length),
    Math.min(end, Math.max(0, way)),
  );
  const label = labelOf(flight);
  const width = Math.max(16, 7 + label.length * 6.5);
  const choose = () => {
    chosenMessage.value = id;
  };
  const verdict = granted === null ? '' : granted ? 'yes' : 'no';
  return (
    <g
      class={`letter tinted ${kind} ${verdict} ${lost ? 'lost' : ''} ${chosenMessage.value === id ? 'chosen' : ''}`}
      style={{ transform: `translate(${x}px, ${y}px)`, '--term': term, opacity }}
      data-id={id}
      data-way={way / end}
      aria-hidden="true"
      onClick={choose}
    >
      <rect x={-width / 2} y={-8} width={width} height={16} rx={granted === null ? 3 : 8} />
      <text y={3.5}>{label}</text>
    </g>
  );
}

/** On the way from edge to edge, a little to the right of it. */
function between(from: Point, to: Point, way: number): Point {
  const dx = to.x - from.x;
  const dy = to.y - from.y;
  const length = Math.hypot(dx, dy);
  const along = SIZE + GAP + way * (length - 2 * (SIZE + GAP));
  return {
    x: from.x + (dx * along - dy * ASIDE) / length,
    y: from.y + (dy * along + dx * ASIDE) / length,
  };
}

export function labelOf({ kind, granted, facts }: Flight): string {
  if (granted !== null) return granted ? '✓' : '✗';
  if (kind === 'voteRequest') return 'vote?';
  if (kind === 'snapshot') return 'snapshot';
  if (kind !== 'append') return '·';
  const count = facts.find(([name]) => name === 'count')?.[1];
  if (count !== undefined) return `+${count}`;
  const entries = facts.find(([name]) => name === 'entries')?.[1] ?? '';
  if (entries === '') return '♥';
  const [first = '', ...rest] = entries.split(', ');
  return rest.length > 0 ? `+${rest.length + 1}` : (first.split(' ')[1] ?? '∅');
}
