// The simulated machine of a running member: cheap substitutes for bcrypt and JWTs that take virtual time, and a memory
// budget that is sometimes small enough for a simulated load to reach.

import { base64UrlOf, bytesOfBase64 } from '../../../core/base/base64.ts';
import { hexOf, textOf } from '../../../core/base/bytes.ts';
import { pause } from '../../../core/base/clock.ts';
import { createHmac } from '../../../core/base/hashes.ts';
import type { Host } from '../../../core/base/host.ts';
import { dirname } from '../../../core/base/path.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import {
  PASSWORD_BYTES_MAX,
  type PasswordHasher,
} from '../../../etcd/server/access/password-job.ts';
import type { JwtCodec } from '../../../etcd/server/access/token-formats.ts';
import type { AuditSink } from '../../../etcd/server/audit/audit-log.ts';
import { type MemoryBudget, memoryBudget } from '../../../etcd/server/config/memory-budget.ts';
import type { MemberHost } from '../../../etcd/server/member/host.ts';
import type { SchedulerClock } from '../../../etcd/server/scheduling/request-scheduler.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';

const KIB = 1024;
const HEAP_BYTES = 1024 * 1024 * KIB;
const RESIDENT_BYTES = HEAP_BYTES / 8;
/** The lengths in a bcrypt hash: of its version, cost and salt, and of the whole. */
const SALTED_CHARS = 29;
const HASH_CHARS = 60;
const AUDIT_LINES_KEPT = 20;

/**
 * The host of a simulated server.
 * @param boundsOutages Set if the run limits the time for which writes may wait.
 */
export function simMemberHost(
  base: Host,
  process: Process,
  random: Prng,
  boundsOutages = false,
): MemberHost {
  const { clock } = base;
  const startedAt = clock.now();
  const startedAtMs = clock.wall();
  return {
    ...base,
    budget: {
      ...drawBudget(random),
      // Any real limit is above the size at which the store flushes at once. Below it, writes wait for the store's timer.
      ...(boundsOutages && { unflushed: memoryBudget(HEAP_BYTES, 0).unflushed }),
    },
    heapBytes: HEAP_BYTES,
    oldSpaceBytes: HEAP_BYTES,
    workClock: workClock(base, process, random),
    jwt: jwtCodec(base),
    passwordHasher: () => passwordHasher(base, random),
    auditSink: ({ path }) => auditSink(base, path),
    processFacts: () => ({
      uptimeMs: Math.round(clock.now() - startedAt),
      memoryBytes: RESIDENT_BYTES,
      memoryLimitBytes: null,
    }),
    processUsage: () => ({
      memoryBytes: RESIDENT_BYTES,
      startedAtMs,
      cpuSeconds: 0,
      openDescriptors: 0,
      descriptorsMax: Infinity,
    }),
    certificateValidity: () => null,
  };
}

function drawBudget(random: Prng): MemoryBudget {
  return {
    ...memoryBudget(HEAP_BYTES, null),
    ...(random.chance(0.3) && { watchEvents: random.between(1, 16) * KIB }),
    ...(random.chance(0.2) && {
      unflushed: random.between(16, 128) * KIB,
      waitingWrites: 256 * KIB,
    }),
    ...(random.chance(0.5) && { logCompaction: random.between(16, 256) * KIB }),
  };
}

/** Virtual time does not advance within a turn, so some readings of this clock add the duration of slow work. */
function workClock({ clock }: Host, process: Process, random: Prng): SchedulerClock {
  const slowShare = random.pick([0.01, 0.05, 0.3]);
  let workedMs = 0;
  return {
    now() {
      if (random.chance(slowShare)) workedMs += random.logUniform(0.5, 16);
      return clock.now() + workedMs;
    },
    nextTurn: run => void process.world.after(random.heavyTail(500), 'turn', process, run),
    later: (run, ms) => void clock.after(ms, run),
  };
}

/** Whether a hash that a simulated member has made belongs to this password. */
export function isHashOf(password: string, hash: string): boolean {
  return hash === hashOf(password, hash);
}

function hashOf(password: string, salted: string): string {
  const head = salted.slice(0, SALTED_CHARS);
  const significant = utf8Of(password).subarray(0, PASSWORD_BYTES_MAX);
  return (head + hexOf(createHmac('sha256', head).update(significant).digest())).slice(
    0,
    HASH_CHARS,
  );
}

function passwordHasher(host: Host, random: Prng): PasswordHasher {
  const work = (): Promise<void> => pause(host.clock, random.between(20, 120));
  return {
    async hash(password, cost) {
      await work();
      return hashOf(
        password,
        `$2a$${String(cost).padStart(2, '0')}$${hexOf(host.randomBytes(16))}`,
      );
    },
    verify: (password, hash) => work().then(() => isHashOf(password, hash)),
    close() {},
  };
}

/** Keys are plain objects. Two keys match if their JSON is equal. */
function jwtCodec({ clock }: Host): JwtCodec {
  const signed = (body: string, algorithm: string, key: object): string =>
    `${body}.${base64UrlOf(
      createHmac('sha256', algorithm + JSON.stringify(key))
        .update(body)
        .digest(),
    )}`;
  return {
    async sign(payload, algorithm, key) {
      await pause(clock, 1);
      return signed(base64UrlOf(utf8Of(JSON.stringify(payload))), algorithm, key);
    },
    async verify(token, algorithm, key) {
      await pause(clock, 1);
      const [body = ''] = token.split('.');
      if (token !== signed(body, algorithm, key)) return null;
      const claims = JSON.parse(textOf(bytesOfBase64(body)));
      return claims.exp * 1000 <= clock.wall() ? null : claims;
    },
  };
}

/** Keeps only the last lines, which are all that a member reads back. */
function auditSink({ files }: Host, path: string): AuditSink {
  const linesOf = (text: string): string[] => text.split('\n').slice(0, -1);
  let tail: string[] = [];
  return {
    async open() {
      await files.mkdir(dirname(path));
      if (files.existsSync(path)) tail = linesOf(textOf(await files.readFile(path)));
      return tail;
    },
    async append(lines) {
      const next = [...tail, ...linesOf(lines)].slice(-AUDIT_LINES_KEPT);
      await files.writeFile(path, `${next.join('\n')}\n`);
      tail = next;
    },
  };
}
