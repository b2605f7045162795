// Changes one comparison, condition, assignment or call of a Raft at a time, wherever the syntax allows it.

import { basename } from 'node:path';
import ts from 'typescript';

export interface Mutant {
  /** The file, the place and the change. */
  readonly name: string;
  readonly source: string;
}

const OPERATORS: Readonly<Record<string, readonly string[]>> = {
  '<': ['<=', '>='],
  '<=': ['<', '>'],
  '>': ['>=', '<='],
  '>=': ['>', '<'],
  '===': ['!=='],
  '!==': ['==='],
  '&&': ['||'],
  '||': ['&&'],
  '+': ['-'],
  '-': ['+'],
  '+=': ['-='],
  '-=': ['+='],
};
const SHOWN_MAX = 60;

export function mutantsOf(file: string): Mutant[] {
  const options = {
    strict: true,
    target: ts.ScriptTarget.ES2022,
    lib: ['lib.es2022.d.ts'],
    types: [],
  };
  const program = ts.createProgram([file], options);
  const types = program.getTypeChecker();
  const root = program.getSourceFile(file)!;
  const mutants = new Map<string, Mutant>();
  const visit = (node: ts.Node): void => {
    if (ts.isTypeNode(node) || ts.isImportDeclaration(node)) return;
    for (const text of replacementsOf(node, types)) {
      const replacement = ts.isExpression(node) ? `(${text})` : text;
      const source = root.text.slice(0, node.getStart()) + replacement + root.text.slice(node.end);
      const { line, character } = root.getLineAndCharacterOfPosition(node.getStart());
      const name = `${basename(file)}:${line + 1}:${character + 1} ${shown(node.getText())} → ${shown(text)}`;
      mutants.set(source, { name, source });
    }
    node.forEachChild(visit);
  };
  visit(root);
  return [...mutants.values()];
}

export function* replacementsOf(node: ts.Node, types: ts.TypeChecker): Iterable<string> {
  if (ts.isExpressionStatement(node)) yield ';';
  if (!ts.isExpression(node)) return;
  const text = node.getText();
  if (isCondition(node)) yield* ['true', 'false'];
  if (text === 'true' || text === 'false') yield String(text === 'false');
  if (ts.isBinaryExpression(node)) {
    const left = node.left.getText();
    const operator = node.operatorToken.getText();
    const right = node.right.getText();
    for (const other of OPERATORS[operator] ?? []) yield `${left} ${other} ${right}`;
    if (operator === '+' || operator === '-') yield left;
  }
  if (ts.isCallExpression(node) && /^Math\.(min|max)$/.test(node.expression.getText())) {
    yield* node.arguments.map(argument => argument.getText());
  }
  const target = targetOf(node);
  if (target !== undefined) yield target.getText();
  if (target === undefined && !isValue(node)) return;
  if (types.getTypeAtLocation(node).getNonNullableType().flags & ts.TypeFlags.NumberLike) {
    yield* [`(${text}) + 1`, `(${text}) - 1`];
  }
}

function isCondition(node: ts.Expression): boolean {
  const { parent } = node;
  if (ts.isIfStatement(parent) || ts.isWhileStatement(parent)) return true;
  if (ts.isConditionalExpression(parent)) return parent.condition === node;
  return ts.isBinaryExpression(parent) && ['&&', '||'].includes(parent.operatorToken.getText());
}

/** Whether the expression is assigned to something, or is an argument of a call. */
function isValue(node: ts.Expression): boolean {
  const { parent } = node;
  if (ts.isCallExpression(parent)) return parent.arguments.includes(node);
  if (isAssignment(parent)) return parent.right === node;
  return 'initializer' in parent && parent.initializer === node;
}

/** Returns `b` for the `y` of `[a, b] = [x, y]`. */
function targetOf(node: ts.Expression): ts.Expression | undefined {
  const list = node.parent;
  if (!ts.isArrayLiteralExpression(list) || !isAssignment(list.parent)) return undefined;
  const { left } = list.parent;
  return left !== list && ts.isArrayLiteralExpression(left)
    ? left.elements[list.elements.indexOf(node)]
    : undefined;
}

function isAssignment(node: ts.Node): node is ts.BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken;
}

export function shown(code: string): string {
  const text = code.replace(/\s+/g, ' ').replaceAll('this.', '');
  return text.length > SHOWN_MAX
    ? `${text.slice(0, SHOWN_MAX / 2)}…${text.slice(-SHOWN_MAX / 2)}`
    : text;
}
