// Reads the doc comments of declarations in the sources.

import { readFileSync } from 'node:fs';
import ts from 'typescript';

export type Row = readonly [name: string, text: string];

/** The members of an interface, without inherited ones. */
export function membersOf(file: string, name: string): Row[] {
  const { members } = declarationIn(file, name) as ts.InterfaceDeclaration;
  return members.map(member => row(member.name!.getText(), member.getFullText()));
}

/** The texts that a union consists of. Each one's comment stands before its bar. */
export function alternativesOf(file: string, name: string): Row[] {
  const text = declarationIn(file, name).getText();
  return [...text.matchAll(/(.*?)\| '(\w+)'/gs)].map(([, before, code]) => row(code!, before!));
}

function declarationIn(file: string, name: string): ts.Statement {
  const source = ts.createSourceFile(
    file,
    readFileSync(file, 'utf8'),
    ts.ScriptTarget.Latest,
    true,
  );
  const found = source.statements.find(one => (one as ts.DeclarationStatement).name?.text === name);
  if (found === undefined) throw new Error(`${file} does not declare ${name}`);
  return found;
}

function row(name: string, source: string): Row {
  const comment = /\/\*\*(.*?)\*\//s.exec(source)?.[1];
  if (comment === undefined) throw new Error(`${name} needs a doc comment: the manual shows it`);
  const text = comment.replace(/\s*\n\s*\*?\s*/g, ' ');
  return [`\`${name}\``, text.trim()];
}
