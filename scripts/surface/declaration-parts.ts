// Declarations as parts of a `Surface`, and back: `['class Raft', 'step(input: Input): void', ...]`.

import ts from 'typescript';
import { PASSED_OVER } from './passed-over.ts';
import type { Surface } from './surface-text.ts';

const EXPORT = 'export kontiki';

export function partsOf(text: string): string[][] {
  const source = ts.createSourceFile('all.d.ts', text, ts.ScriptTarget.ES2023);
  const between = (from: number, to: number) => compact(text.slice(from, to));
  const all = (nodes: readonly ts.Node[]) => nodes.map(({ pos, end }) => between(pos, end));
  return source.statements.flatMap((node): string[][] => {
    if (ts.isExportDeclaration(node)) {
      return all((node.exportClause as ts.NamedExports).elements).map(exported);
    }
    // An augmentation of another package's types, which test/library/types.test.ts checks.
    if (ts.isModuleDeclaration(node)) return [];
    if (ts.isImportDeclaration(node)) {
      const { elements } = node.importClause!.namedBindings as ts.NamedImports;
      return [[`import ${(node.moduleSpecifier as ts.StringLiteral).text}`, ...all(elements)]];
    }
    if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) {
      const kind = ts.isClassDeclaration(node) ? 'class' : 'interface';
      return [[`${kind} ${between(node.name!.pos, node.members.pos)}`, ...all(node.members)]];
    }
    if (ts.isTypeAliasDeclaration(node)) {
      const types = ts.isUnionTypeNode(node.type) ? node.type.types : [node.type];
      return [[`type ${between(node.name.pos, node.type.pos)}`, ...all(types)]];
    }
    const [kind, one] = ts.isVariableStatement(node)
      ? ['const', node.declarationList.declarations[0]!]
      : ['function', node as ts.FunctionDeclaration];
    return [[`${kind} ${between(one.name!.pos, one.name!.end)}`, between(one.name!.end, one.end)]];
  });
}

/** Without what the comparison does not look at. */
function compact(text: string): string {
  return text
    .replace(/\s+/g, ' ')
    .replace(/\breadonly (?=(?:[\w$]+|'[^']*')\??:)/g, '')
    .replace(/[;,={ ]+$/, '')
    .trim();
}

/** `Member$1 as check_Member` is Member of kontiki/check. */
function exported(element: string): string[] {
  const [local, prefix, name] = element.split(/ as (\w+?)_/) as [string, string, string];
  return [
    `${EXPORT}${prefix === 'kontiki' ? '' : `/${prefix}`}`,
    local === name ? name : `${local} as ${name}`,
  ];
}

/** What the exports lead to, by way of no type that is passed over: of such a one stays its name. */
export function reached(parts: readonly string[][]): string[][] {
  const nameOf = ([heading]: readonly string[]) =>
    /^(?!export|import)\w+ ([\w$]+)/.exec(heading!)?.[1];
  const shown = parts.map(part => {
    const name = nameOf(part)?.replace(/\$\d+$/, '');
    return name !== undefined && PASSED_OVER.has(name)
      ? [part[0]!.replace(/^type /, 'interface ')]
      : part;
  });
  const declared = new Map<string | undefined, string[][]>();
  for (const part of shown) {
    declared.set(nameOf(part), [...(declared.get(nameOf(part)) ?? []), part]);
  }
  const kept = new Set(declared.get(undefined));
  for (const part of kept) {
    // A capitalised word in a string literal, such as 'Log Matching', names no type.
    const code = part.join(' ').replace(/'[A-Z]\w*( [\w-]+)+'/g, '');
    for (const [name] of code.matchAll(/[\w$]+/g)) {
      for (const one of declared.get(name) ?? []) kept.add(one);
    }
  }
  return [...kept];
}

const DECLARED: Readonly<Record<string, (name: string, items: readonly string[]) => string>> = {
  export: (name, items) => `export { ${items.map(item => prefixed(name, item)).join()} };`,
  import: (name, items) => `import { ${items.join()} } from '${name}';`,
  class: (name, items) => `declare class ${name} { ${items.join('; ')} }`,
  interface: (name, items) => `interface ${name} { ${items.join('; ')} }`,
  type: (name, items) => `type ${name} = ${items.join(' | ')};`,
  const: (name, items) => `declare const ${name}${items[0]};`,
  function: (name, items) => items.map(item => `declare function ${name}${item};`).join(' '),
};

function prefixed(entry: string, item: string): string {
  const [local, name = local] = item.split(' as ');
  return `${local} as ${entry.replace('kontiki/', '')}_${name}`;
}

/** Null for a heading of something else. */
function declarationOf(heading: string, items: Iterable<string>): string | null {
  const [kind, name] = heading.split(/ (.*)/) as [string, string];
  return DECLARED[kind]?.(name, [...items]) ?? null;
}

export function declarationsIn(surface: Surface): string {
  return [...surface].map(([heading, items]) => declarationOf(heading, items) ?? '').join('\n');
}
