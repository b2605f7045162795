// Parses the flags for HTTP access, the audit log and password hashing.

import type { AuditConfig, HttpConfig, ServerConfig } from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import { type GivenValue, integerOf, isOn, listOf } from './go-flags.ts';
import type { Given } from './serve-flags.ts';

const AUDIT_COUNT_MAX = 10_000;

export function httpConfig(given: Given): HttpConfig {
  const list = (name: string): readonly string[] =>
    given.has(name) ? listOf(given.get(name)!) : [];
  const isAskedFor = isOn(given, 'enable-grpc-gateway');
  return {
    hasGateway: isAskedFor || !given.has('enable-grpc-gateway'),
    // By default these URLs serve only probes, so they may be reachable by more than the intended clients.
    gatewayUrls: isAskedFor ? list('listen-client-http-urls') : [],
    origins: list('cors').map(origin => origin.toLowerCase().replace(/\/$/, '')),
    hosts: list('host-whitelist').map(host => host.toLowerCase()),
  };
}

/** The mode of the console, from its flags. --ui-actions implies --ui, unless that is switched off explicitly. */
export function uiMode(given: Given): ServerConfig['ui'] {
  const hasActions = isOn(given, 'ui-actions');
  if (given.has('ui') ? !isOn(given, 'ui') : !hasActions) return 'off';
  return hasActions ? 'actions' : 'read-only';
}

export function auditConfig(given: Given): AuditConfig | null {
  const path = given.get('audit-log')?.text;
  if (!path) return null;
  return {
    path,
    fileBytesMax: auditCount(given, 'audit-log-maxsize', 100) * 2 ** 20,
    olderFilesMax: auditCount(given, 'audit-log-maxbackups', 9),
  };
}

function auditCount(given: Given, name: string, otherwise: number): number {
  const value = given.get(name);
  return value === undefined ? otherwise : within(value, { min: 1, max: AUDIT_COUNT_MAX });
}

export function bcryptCost(value: GivenValue): number {
  return within(value, { min: 4, max: 31 });
}

/** The path of --root-password-file. An empty path, as from an unset shell variable, must not leave the server open. */
export function rootPasswordFile({ text, source }: GivenValue): string {
  if (text === '') throw usageError(`${source} is empty: name a file, or leave the setting out.`);
  return text;
}

function within(value: GivenValue, { min, max }: { min: number; max: number }): number {
  const count = integerOf(value);
  if (count >= min && count <= max) return count;
  throw usageError(`${value.source}: ${count} is not between ${min} and ${max}.`);
}
