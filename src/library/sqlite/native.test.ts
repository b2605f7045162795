import { expect, test } from 'vitest';
import { sqliteMachine } from './index.ts';

test('sqliteMachine() works, or names the Node that it needs', () => {
  const create = () => sqliteMachine({ migrations: [], commands: { nothing() {} } });
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  const version = 100 * major + minor;
  if ((version >= 2416 && major === 24) || version >= 2601) expect(create).not.toThrow();
  else
    expect(create).toThrow(
      /INVALID_OPTION: kontiki\/sqlite needs .* Node 24.16.* but this is Node/,
    );
});
