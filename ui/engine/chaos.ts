// What goes wrong in the runs in which harm is looked for. Each run has only some kinds of trouble: with
// all of them at once the ones get in the way of the others.

import { Prng } from '../../src/verify/sim/time/prng.ts';
import { type Act, NEWEST, type Settings, USUAL } from './run.ts';

/** What brings a bug out sooner than chance alone. */
export interface Wanted extends Partial<Settings> {
  /** Only these kinds of trouble. */
  readonly does?: readonly Trouble[];
}

const KEY = 'x';

type Draw = (chance: Prng, ids: readonly number[]) => Act[];

const put = (at: number, command: string): Act => ({ do: 'put', at, client: 'C1', command });

const TROUBLES = {
  put: (chance, [at]) => [put(at!, `${KEY}=${1 + chance.below(9)}`)],
  puts: (chance, [at]) => [put(at!, `${KEY}=${1 + chance.below(9)}`), put(at!, 'y=0')],
  get: (_, [at]) => [{ do: 'get', at: at!, client: 'C2', key: KEY }],
  timeout: (_, [at]) => [{ do: 'timeout', at: at! }],
  timeouts: (_, ids) => ids.slice(0, 2).map(at => ({ do: 'timeout', at })),
  crash: (_, [at]) => [{ do: 'crash', at: at! }],
  lose: (_, [at]) => [
    { do: 'wipe', at: at! },
    { do: 'restart', at: at! },
  ],
  restart: (_, [at]) => [{ do: 'restart', at: at! }],
  reboot: (_, [at]) => [
    { do: 'crash', at: at! },
    { do: 'restart', at: at! },
  ],
  split: (chance, ids) => {
    const half = 1 + chance.below(ids.length - 1);
    return [{ do: 'split', groups: [ids.slice(0, half), ids.slice(half)] }];
  },
  heal: () => [{ do: 'heal' }],
  drop: () => [{ do: 'drop', message: NEWEST }],
  delay: () => [{ do: 'delay', message: NEWEST }],
  repeat: () => [{ do: 'repeat', message: NEWEST }],
  snapshot: (_, [at]) => [{ do: 'snapshot', at: at! }],
  members: (chance, [at, node]) => {
    const kind = chance.pick(['addVoter', 'remove', 'addLearner'] as const);
    return [{ do: 'members', at: at!, changes: [{ kind, node: node! }] }];
  },
  transfer: (_, [at, to]) => [{ do: 'transfer', at: at!, to: to! }],
} satisfies Readonly<Record<string, Draw>>;

export type Trouble = keyof typeof TROUBLES;

const USUAL_TROUBLE: readonly Trouble[] = [
  ...(['put', 'puts', 'timeout', 'timeouts', 'crash', 'restart', 'reboot'] as const),
  ...(['split', 'heal', 'drop', 'delay', 'repeat'] as const),
];

/** What goes wrong in one run, drawn from its seed while it is played. */
export class Chaos {
  readonly settings: Settings;
  readonly #chance: Prng;
  readonly #kinds: readonly Trouble[];
  readonly #pause: number;
  #due: number;

  constructor(broken: string, seed: number, { does, ...wanted }: Wanted) {
    const chance = Prng.stream(seed, 'hunt');
    const servers = wanted.servers ?? chance.pick([3, 3, 5]);
    // A slow disk leaves room for crashes before a write has ended.
    const diskMs = chance.pick([2, 2, 30, 60]);
    this.settings = { ...USUAL, seed, servers, broken, voters: servers, diskMs, ...wanted };
    this.#kinds = does ?? USUAL_TROUBLE.filter(() => chance.chance(0.5));
    this.#pause = chance.pick([3, 10, 30]);
    this.#due = chance.below(25);
    this.#chance = chance;
  }

  /** What happens after this step; leaders have more of it than others. */
  after(step: number, leaders: readonly number[]): Act[] {
    if (step < this.#due || this.#kinds.length === 0) return [];
    const chance = this.#chance;
    const all = Array.from({ length: this.settings.servers }, (_, i) => i + 1);
    const ids = chance.shuffle(all);
    if (leaders.length > 0 && chance.chance(0.5)) {
      const leader = chance.pick(leaders);
      ids.splice(ids.indexOf(leader), 1);
      ids.unshift(leader);
    }
    const acts = TROUBLES[chance.pick(this.#kinds)](chance, ids);
    this.#due = step + acts.length + chance.below(this.#pause);
    return acts;
  }
}
