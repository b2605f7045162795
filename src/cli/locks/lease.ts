// `kontiki lease`: manages leases manually. Programs use client.lease(), which renews automatically.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { etcdErrors } from '../../etcd/api/errors.ts';
import type { LeaseTimeToLiveResponse } from '../../etcd/api/lease.ts';
import { isRefusal } from '../../etcd/client/coordination/leases.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag } from '../terminal/flags.ts';
import { CliError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { formatTable, printableBytes } from '../terminal/table.ts';
import {
  formatCount,
  formatLease,
  parseDuration,
  parseLease,
  utf8OrNull,
} from '../terminal/values.ts';
import { renewals } from './keep-alive.ts';

const SCHEMA = 'kontiki.lease/1';
/** The maximum number of concurrent lease lookups. */
const LOOKUPS_MAX = 64;
/** The maximum number of leases in table output. */
const TABLE_ROWS_MAX = 1000;

async function grant(this: CliContext, flags: ClientFlags, seconds: number): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const check = `kontiki lease list${session.endpointsFlag}`;
    const { id, ttl } = await request(session, { kind: 'write', check }, settings =>
      session.client.leases.grant(seconds, settings),
    );
    const shown = formatLease(id);
    if (session.format === 'json') session.printJson({ schema: SCHEMA, id: shown, ttl });
    else if (session.format === 'plain') session.print(`${shown}\n`);
    else session.print(`${shown}  ${session.style.dim(`ends in ${ttl} s unless it is renewed`)}\n`);
    return ExitCode.OK;
  });
}

async function list(this: CliContext, flags: ClientFlags): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const ids = await request(session, { kind: 'read' }, settings =>
      session.client.leases.list(settings),
    );
    if (session.format === 'json') {
      session.printJson({ schema: SCHEMA, leases: ids.map(id => ({ id: formatLease(id) })) });
    } else if (session.format === 'plain') {
      session.print(ids.map(id => `${formatLease(id)}\n`).join(''));
    } else {
      session.print(await leaseTable(session, ids.slice(0, TABLE_ROWS_MAX)));
      const more = ids.length - TABLE_ROWS_MAX;
      if (more > 0) session.print(`and ${formatCount(more)} more: -o plain shows all\n`);
    }
    return ExitCode.OK;
  });
}

async function leaseTable(session: Session, ids: readonly bigint[]): Promise<string> {
  const rows: string[][] = [];
  for (let at = 0; at < ids.length; at += LOOKUPS_MAX) {
    const some = ids.slice(at, at + LOOKUPS_MAX);
    for (const lease of await Promise.all(some.map(id => find(session, id)))) {
      if (lease !== null) rows.push([formatLease(lease.id), ...cells(lease)]);
    }
  }
  return rows.length === 0 ? 'There are no leases.\n' : formatTable(TITLES, rows);
}

const TITLES = ['ID', 'ENDS IN', 'OF', 'KEYS'];

function cells({ ttl, grantedTtl, keys }: LeaseTimeToLiveResponse): string[] {
  return [`${Math.max(0, ttl)} s`, `${grantedTtl} s`, formatCount(keys.length)];
}

function find(session: Session, id: bigint): Promise<LeaseTimeToLiveResponse | null> {
  return request(session, { kind: 'read' }, settings => session.client.leases.get(id, settings));
}

async function show(this: CliContext, flags: ClientFlags, id: bigint): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const lease = await find(session, id);
    if (lease === null) throw noLease(session, id);
    const { ttl, grantedTtl, keys } = lease;
    switch (session.format) {
      case 'json': {
        const shown = keys.map(key => utf8OrNull(key) ?? { base64: base64(key) });
        const times = { ttl: Math.max(0, ttl), grantedTtl };
        session.printJson({ schema: SCHEMA, id: formatLease(id), ...times, keys: shown });
        break;
      }
      case 'plain':
        session.print(`${Math.max(0, ttl)}\n`);
        session.print(Buffer.concat(keys.flatMap(key => [key, LINE])));
        break;
      case 'table':
        session.print(formatTable(TITLES, [[formatLease(id), ...cells(lease)]]));
        for (const key of keys) session.print(`  ${printableBytes(key)}\n`);
    }
    return ExitCode.OK;
  });
}

const LINE = Uint8Array.of(10);

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

async function revoke(this: CliContext, flags: ClientFlags, id: bigint): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const deleted = await countKeys(session, id);
    const check = `kontiki lease show ${formatLease(id)}${session.endpointsFlag}`;
    const { header } = await request(session, { kind: 'write', check }, settings =>
      session.client.leases.revoke(id, settings),
    );
    const revision = header?.revision ?? 0;
    if (session.format === 'json') session.printJson({ schema: SCHEMA, revision, deleted });
    else if (session.format === 'plain') session.print('OK\n');
    else session.print(`${session.style.green('OK')}  ended, and ${keysOf(deleted)} with it\n`);
    return ExitCode.OK;
  });
}

/** Null for a user who may not read the lease's keys: revoking needs only the right to write them. */
function countKeys(session: Session, id: bigint): Promise<number | null> {
  return request(session, { kind: 'read' }, async settings => {
    try {
      const lease = await session.client.leases.get(id, settings);
      if (lease === null) throw noLease(session, id);
      return lease.keys.length;
    } catch (error) {
      if (!isRefusal(error, etcdErrors.permissionDenied.text)) throw error;
      return null;
    }
  });
}

function keysOf(count: number | null): string {
  if (count === null) return 'its keys';
  return count === 1 ? '1 key' : `${formatCount(count)} keys`;
}

interface KeepAliveFlags extends ClientFlags {
  readonly once: boolean;
}

async function keepAlive(this: CliContext, flags: KeepAliveFlags, id: bigint): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const shown = formatLease(id);
    for await (const ttl of renewals(session, id)) {
      if (session.format === 'json') session.printJson({ schema: SCHEMA, id: shown, ttl });
      else session.print(`lease ${shown} renewed for ${ttl} s\n`);
      if (flags.once) return ExitCode.OK;
    }
    throw noLease(session, id);
  });
}

function noLease({ endpointsFlag }: Session, id: bigint): CliError {
  return new CliError({
    headline: `There is no lease ${formatLease(id)}: it has expired, was revoked, or never existed.`,
    details: [['next', [`kontiki lease list${endpointsFlag}     lists the existing leases`]]],
    exitCode: ExitCode.NOT_FOUND,
  });
}

/** Parses a TTL to seconds. A bare number is in seconds and may exceed parseDuration's limit. */
function parseTtl(text: string): number {
  return /^\d{1,10}$/.test(text) ? Number(text) : Math.ceil(parseDuration(text) / 1000);
}

const idOnly = {
  kind: 'tuple',
  parameters: [
    { parse: parseLease, brief: 'The lease id, as printed by grant', placeholder: 'id' },
  ],
} as const;
const shared = { flags: clientFlags, aliases: clientAliases } as const;

export const leaseRoutes = buildRouteMap({
  routes: {
    grant: buildCommand<ClientFlags, [number], CliContext>({
      func: grant,
      parameters: {
        ...shared,
        positional: {
          kind: 'tuple',
          parameters: [{ parse: parseTtl, brief: '60, 60s or 5m', placeholder: 'ttl' }],
        },
      },
      docs: {
        brief: 'Create a lease, and print its id',
        fullDescription:
          'Keys that are put with --lease ID are deleted when the lease expires or is revoked. It expires after its TTL\nunless it is renewed (keep-alive). Servers raise a very short TTL to their minimum.',
      },
    }),
    list: buildCommand<ClientFlags, [], CliContext>({
      func: list,
      parameters: shared,
      docs: { brief: 'List the leases, earliest expiry first' },
    }),
    show: buildCommand<ClientFlags, [bigint], CliContext>({
      func: show,
      parameters: { ...shared, positional: idOnly },
      docs: { brief: 'Show the remaining TTL and the keys of a lease' },
    }),
    revoke: buildCommand<ClientFlags, [bigint], CliContext>({
      func: revoke,
      parameters: { ...shared, positional: idOnly },
      docs: { brief: 'Revoke a lease, and delete its keys' },
    }),
    'keep-alive': buildCommand<KeepAliveFlags, [bigint], CliContext>({
      func: keepAlive,
      parameters: {
        flags: {
          ...clientFlags,
          once: flag('Renew once and exit'),
        },
        aliases: clientAliases,
        positional: idOnly,
      },
      docs: { brief: 'Keep renewing a lease until interrupted' },
    }),
  },
  aliases: { ls: 'list', timetolive: 'show' },
  docs: { brief: 'Manage leases, which delete their keys unless renewed' },
});
