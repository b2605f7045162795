// Finds the mutants of source files with the lab's mutator, and writes all of them into one copy of each file. The global
// `$mutant` of runner.ts then chooses one at run time, so that a test is loaded once for all its mutants.

import { basename, dirname } from 'node:path';
import ts from 'typescript';
import { replacementsOf, shown } from '../lab-kit/mutation/mutate.ts';

export interface Mutant {
  /** The file, the function and the change. It has no line, so that it survives edits elsewhere. */
  readonly name: string;
  readonly line: number;
  /** Only `code` is run. A `constant` is outside any function, and so has its value before the first test. */
  readonly kind: 'code' | 'assertion' | 'trace' | 'constant';
  readonly node: ts.Node;
  readonly text: string;
}

export function findMutants(files: readonly string[]): Mutant[] {
  const program = ts.createProgram(files, {
    strict: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    types: [],
  });
  const types = program.getTypeChecker();
  const mutants = [] as Mutant[];
  const counts = new Map<string, number>();
  const visit = (node: ts.Node): void => {
    if (ts.isTypeNode(node) || ts.isImportDeclaration(node)) return;
    const root = node.getSourceFile();
    for (const text of new Set(replacementsOf(node, types))) {
      if (text === node.getText() || node.getText().startsWith('super(')) continue;
      if (ts.isSpreadElement(node) || text.startsWith('...')) continue;
      const file = `${basename(dirname(root.fileName))}/${basename(root.fileName)}`;
      const name = `${file} ${ownerOf(node)}: ${shown(node.getText())} → ${shown(text)}`;
      const count = (counts.get(name) ?? 0) + 1;
      counts.set(name, count);
      const line = root.getLineAndCharacterOfPosition(node.getStart()).line + 1;
      mutants.push({
        name: count > 1 ? `${name} (${count})` : name,
        line,
        kind: kindOf(node),
        node,
        text,
      });
    }
    node.forEachChild(visit);
  };
  for (const file of files) visit(program.getSourceFile(file)!);
  return mutants;
}

function ownerOf(node: ts.Node): string {
  const owner = ts.findAncestor(
    node,
    one => ts.isFunctionDeclaration(one) || ts.isClassElement(one),
  );
  return owner === undefined ? 'module' : (owner.name?.getText() ?? 'constructor');
}

function kindOf(node: ts.Node): Mutant['kind'] {
  const file = basename(node.getSourceFile().fileName);
  const isInCall = (callee: RegExp) =>
    ts.findAncestor(
      ts.isExpressionStatement(node) ? node.expression : node,
      one => ts.isCallExpression(one) && callee.test(one.expression.getText()),
    );
  if (['assert.ts', 'invariants.ts'].includes(file) || isInCall(/^assert$/)) return 'assertion';
  if (
    ['cite', 'traceState', '#isStill', '#stepNumber', 'whyNot', 'describeMismatch'].includes(
      ownerOf(node),
    ) ||
    isInCall(/\.cite$/)
  )
    return 'trace';
  return ts.findAncestor(node, one => ts.isFunctionLike(one) || ts.isClassLike(one))
    ? 'code'
    : 'constant';
}

/** Returns the text of each changed file. The id of a mutant is its index. */
export function instrument(mutants: readonly Mutant[]): Record<string, string> {
  const idsOf = new Map<ts.Node, number[]>();
  for (const [id, { node }] of mutants.entries()) idsOf.set(node, [...(idsOf.get(node) ?? []), id]);
  const textOf = (node: ts.Node): string => {
    const source = node.getSourceFile().text;
    let text = '';
    let from = node.getStart();
    node.forEachChild(child => {
      text += source.slice(from, child.getStart()) + textOf(child);
      from = child.end;
    });
    text += source.slice(from, node.end);
    const ids = idsOf.get(node);
    if (ids === undefined) return isFunctionBody(node) ? withOriginal(node, text) : text;
    if (!ts.isExpression(node)) return `{ if (!$mutant.is(${ids[0]})) ${text} }`;
    const compared = ids.filter(
      id => /^(true|false)$/.test(mutants[id]!.text) || !mayHaveEffects(node),
    );
    const test = (id: number) =>
      compared.includes(id) ? `$mutant.id === ${id}` : `$mutant.is(${id})`;
    const choices = ids.map(id => `${test(id)} ? (${mutants[id]!.text}) : `).join('');
    const others = compared.map(id => `[${id}, () => (${mutants[id]!.text})]`);
    return `($mutant.step(), ${choices}$mutant.compare((${text}), $mutant.reached && [${others}]))`;
  };
  /** A function runs at its usual speed while the mutant is in another one. */
  const withOriginal = (body: ts.Node, text: string): string => {
    const isInside = ({ node }: Mutant) =>
      node.pos >= body.pos && node.end <= body.end && node.getSourceFile() === body.getSourceFile();
    const range = [mutants.findIndex(isInside), mutants.findLastIndex(isInside)];
    return `{ if ($mutant.isAmong(${range})) ${text} else ${body.getText()} }`;
  };
  const files = new Set(mutants.map(({ node }) => node.getSourceFile()));
  return Object.fromEntries(
    [...files].map(file => [file.fileName, `const { $mutant } = globalThis;${textOf(file)}`]),
  );
}

function isFunctionBody(node: ts.Node): boolean {
  const owners = [ts.isFunctionDeclaration, ts.isMethodDeclaration, ts.isGetAccessor];
  return ts.isBlock(node) && owners.some(is => is(node.parent));
}

const EFFECTS = [
  (node: ts.Node) =>
    ts.isCallExpression(node) && !/^Math\.(min|max|floor|ceil)$/.test(node.expression.getText()),
  ts.isNewExpression,
  ts.isAwaitExpression,
  ts.isYieldExpression,
];

function mayHaveEffects(node: ts.Node): boolean {
  if (EFFECTS.some(is => is(node)) || /\+\+|--|[^=!<>]=[^=]/.test(node.getText())) return true;
  return node.forEachChild(mayHaveEffects) ?? false;
}
