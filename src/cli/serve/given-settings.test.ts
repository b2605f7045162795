// Variables as an env file passes them on. src/library/entry/join/hosting.test.ts has the same forms for the library.

import { expect, test } from 'vitest';
import { givenSettings } from './given-settings.ts';

function read(name: string, text: string) {
  const { given, warnings } = givenSettings([], { [name]: text });
  return { text: [...given.values()][0]?.text, warnings };
}

test.each(['"$"', " '$'\r", '$ ', '$ # production', '"$"  # "production"'])(
  'a variable of the form %j loses its quotes, spaces and comment',
  form => {
    for (const [name, text] of Object.entries({
      ETCD_SNAPSHOT_COUNT: '100',
      KONTIKI_BACKUP_SCHEDULE: '0 3 * * MON#2',
      KONTIKI_PEER_SECRET_FILE: '/run/no such secret',
    }))
      expect(read(name, form.replace('$', text))).toEqual({ text, warnings: [] });
  },
);

test('a variable with only a comment counts as unset', () => {
  expect(read('ETCD_SNAPSHOT_COUNT', ' # default').text).toBeUndefined();
});

test.each(['ETCD_NAME', 'ETCD_DATA_DIR', 'ETCD_INITIAL_CLUSTER_TOKEN', 'KONTIKI_BACKUP_DIR'])(
  '%s keeps the comment that earlier releases ran with, and causes a warning',
  name => {
    const warnings = [expect.stringContaining(`${name} has quotes, spaces or a comment`)];
    expect(read(name, 'a # first')).toEqual({ text: 'a # first', warnings });
  },
);

test.each(['ETCD_DATA_DIR', 'ETCD_WAL_DIR', 'KONTIKI_BACKUP_DIR', 'KONTIKI_AUDIT_LOG'])(
  '%s is refused with a ~ that no shell has expanded',
  name => expect(() => read(name, '~/etcd')).toThrow(`${name} ~/etcd begins with ~`),
);
