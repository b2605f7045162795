// Reads the field `errors` of a status. Its texts are part of etcd's API, and the only report that etcd gives of
// its problems.

import type { LocalProblem } from '../../core/base/member-status.ts';
import { etcdErrors } from '../../etcd/api/errors.ts';
import type { StatusResponse } from '../../etcd/api/maintenance.ts';

/** An alarm that blocks writes has a colon. That of diverged stores has a space, and blocks none. */
const ALARM = /\balarm([: ])([A-Z]+)/;

/** The errors in a status, without the one that repeats the field `leader`. */
export function errorsOf({ errors }: StatusResponse): string[] {
  return errors.filter(text => text !== etcdErrors.noLeader.text);
}

export function alarmNamesIn({ errors }: StatusResponse): string[] {
  return errors.flatMap(text => ALARM.exec(text)?.[2] ?? []);
}

export function problemsInErrors(status: StatusResponse): LocalProblem[] {
  return errorsOf(status).map(detail => {
    if (detail === etcdErrors.noSpace.text) return { name: 'DATABASE_FULL', detail: '' };
    const separator = ALARM.exec(detail)?.[1];
    if (separator === ':') return { name: 'ALARM', detail, impact: 'impaired' };
    if (separator === ' ') return { name: 'DATA_DIVERGED', detail };
    return { name: 'MEMBER_ERROR', detail };
  });
}
