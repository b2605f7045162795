// Bugs in who is who, and where. Random days of whole nodes look for these, in which machines also move:
// identity-mutants.proof.test.ts.

import type { Edit } from './mutant.ts';

interface IdentityMutant {
  readonly name: string;
  readonly trap: string;
  readonly edits: readonly Edit[];
}

export const IDENTITY_MUTANTS: readonly IdentityMutant[] = [
  {
    name: 'births-not-compared',
    trap: 'a member that lost its disk goes on under its old id, and votes again',
    edits: [
      {
        file: 'src/core/members/context.ts',
        find: 'member => member.id === id && member.birth === birth',
        replace: 'member => member.id === id',
      },
      {
        file: 'src/core/members/address-book.ts',
        find: 'membership.members.get(id)?.birth === birth',
        replace: 'membership.members.has(id)',
      },
    ],
  },
  {
    name: 'newer-members-refused',
    trap: 'a member that was away refuses those that came meanwhile',
    edits: [
      {
        file: 'src/core/members/member.ts',
        find: '    if (theirs.index > newest.index) return null;\n',
        replace: '',
      },
    ],
  },
  {
    name: 'moves-not-noted',
    trap: 'a member that moved is dialed where it was',
    edits: [
      {
        file: 'src/core/members/last-addresses.ts',
        find: 'target.set(member, { birth, address });',
        replace: 'return;',
      },
    ],
  },
  {
    name: 'wishes-forgotten',
    trap: 'the next leader does not know who was on his way',
    edits: [
      {
        file: 'src/core/members/address-book.ts',
        find: '  const { cluster, wishes, guests, origin, formats } = stored ?? before;',
        replace:
          '  const { cluster, guests, origin, formats } = stored ?? before;\n  const wishes = NONE;',
      },
    ],
  },
];
