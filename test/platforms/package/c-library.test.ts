// The choice of LMDB's binary in the built package.

import { expect, test } from 'vitest';

const loader = new URL('../../../scripts/package/c-library.mjs', import.meta.url).href;
const { builtFor, cLibrary } = await import(loader);

const GLIBC_REPORT = () => ({ header: { glibcVersionRuntime: '2.36' } });
const MUSL_REPORT = () => ({ header: {} });

test('the C library is the one that the process has loaded', () => {
  const alpineWithCompat = '/lib/libc.so.6\n/lib/ld-musl-x86_64.so.1\n';
  expect(cLibrary(alpineWithCompat, GLIBC_REPORT)).toBe('musl');
  expect(cLibrary('/opt/musl-tools/node\n/usr/lib/libc.so.6\n', MUSL_REPORT)).toBe('glibc');
  expect(cLibrary('/lib64/libc-2.28.so\n', MUSL_REPORT)).toBe('glibc');
});

test("without /proc, Node's report decides", () => {
  expect([cLibrary('', GLIBC_REPORT), cLibrary('', MUSL_REPORT)]).toEqual(['glibc', 'musl']);
});

test('a binary for the other C library is never tried', () => {
  const glibc = 'node.napi.glibc.node';
  const musl = 'node.napi.musl.node';
  const any = 'node.napi.node';
  expect(builtFor('musl', [glibc, musl, any])).toEqual([musl, any]);
  expect(builtFor('glibc', [glibc, musl, any])).toEqual([glibc, any]);
});
