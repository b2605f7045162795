import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { selfSignedFiles } from '../../../core/tls/self-signed.ts';
import { certificateProblems } from '../../../shared/health/resources.ts';
import { systemMemberHost } from '../member/system-host.ts';

test('a certificate of a year is reported in its last two weeks, and an unreadable one never', () => {
  const directory = testDirectory();
  const { certFile, keyFile } = selfSignedFiles(directory, ['localhost'], 1);
  const afterDays = (days: number) => Date.now() + days * 86_400_000;
  expect(
    [0, 345, 355, 400].map(
      days => certificateProblems(systemMemberHost, [certFile], afterDays(days)).length,
    ),
  ).toEqual([0, 0, 1, 1]);
  expect(certificateProblems(systemMemberHost, [keyFile], afterDays(400))).toEqual([]);
});
