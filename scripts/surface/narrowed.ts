// What programs written against older declarations miss in newer ones. A type that a program is given may get more
// members, and an enumeration more values; one that it passes may take more. The other way round a program breaks.
// TypeScript's own rule is stricter for the first and milder for the second: parameters of methods may narrow.

import { join } from 'node:path';
import ts from 'typescript';
import {
  enumerationOf,
  isForeign,
  isForeignClass,
  isObject,
  nameOf,
  partsOf,
  plain,
  textOf,
  variantOf,
} from './type-parts.ts';

/** `given`: what a program gets from the package. `taken`: what it passes, or implements. */
type Way = 'given' | 'taken';
type Pair<T> = readonly [older: T, newer: T];

const root = join(import.meta.dirname, '../..');
const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node'],
  typeRoots: [join(root, 'node_modules/@types')],
  strict: true,
  skipLibCheck: true,
  noEmit: true,
};

/** For each of the older texts one sentence for each thing that is gone or narrower in the newer one. */
export function narrowed(newer: string, older: readonly string[]): string[][] {
  const all = [newer, ...older];
  const texts = new Map(all.map((text, i) => [join(root, `surface-${i}.d.ts`), text]));
  const program = ts.createProgram([...texts.keys()], OPTIONS, hostWith(texts));
  const [mistake] = program.getSyntacticDiagnostics();
  if (mistake) throw new Error(ts.flattenDiagnosticMessageText(mistake.messageText, '\n'));
  const checker = program.getTypeChecker();
  const [is, ...was] = [...texts.keys()].map(path => program.getSourceFile(path)!);
  return was.map(file => new Comparison(checker).modules([file, is!]));
}

function hostWith(texts: ReadonlyMap<string, string>): ts.CompilerHost {
  const host = ts.createCompilerHost(OPTIONS);
  const { getSourceFile, fileExists } = host;
  host.fileExists = path => texts.has(path) || fileExists(path);
  host.getSourceFile = (path, target) => {
    const text = texts.get(path);
    return text === undefined
      ? getSourceFile(path, target)
      : ts.createSourceFile(path, text, target);
  };
  return host;
}

class Comparison {
  readonly #checker: ts.TypeChecker;
  /** Empty while it is being compared: a type within itself adds nothing. */
  readonly #known = new Map<string, string[]>();
  /** By their names, for `Partial<Plan>` is another type than `Plan`. */
  readonly #taken = new Set<string>();

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  modules([was, is]: Pair<ts.SourceFile>): string[] {
    const older = this.#exports(was);
    const newer = this.#exports(is);
    const gone = [...older.keys()].filter(name => !newer.has(name));
    const kept = [...older].flatMap(([name, old]): Pair<ts.Symbol>[] => {
      const one = newer.get(name);
      return one === undefined ? [] : [[old, one]];
    });
    const values = kept.filter(([old]) => old.flags & ts.SymbolFlags.Value);
    const types = kept.filter(([old]) => old.flags & ts.SymbolFlags.Type);
    const facts = [
      ...gone.map(name => `${name} is gone`),
      ...values.flatMap(pair => this.#value(pair)),
      // Options and the like have been judged as what programs pass.
      ...types.flatMap(pair => (this.#taken.has(plain(pair[0].name)) ? [] : this.#type(pair))),
    ];
    return [...new Set(facts)].toSorted();
  }

  #exports(file: ts.SourceFile): Map<string, ts.Symbol> {
    const symbols = this.#checker.getExportsOfModule(this.#checker.getSymbolAtLocation(file)!);
    const isAlias = ({ flags }: ts.Symbol) => flags & ts.SymbolFlags.Alias;
    const target = (one: ts.Symbol) => (isAlias(one) ? this.#checker.getAliasedSymbol(one) : one);
    return new Map(symbols.map(one => [one.name, target(one)]));
  }

  #value([old, one]: Pair<ts.Symbol>): string[] {
    const name = plain(old.name);
    if (!(one.flags & ts.SymbolFlags.Value)) return [`${name} is only a type`];
    const [was, is] = [old, one].map(symbol => this.#checker.getTypeOfSymbol(symbol));
    return this.#types([was!, is!], 'given', name);
  }

  #type([old, one]: Pair<ts.Symbol>): string[] {
    const [was, is] = [old, one].map(symbol => this.#checker.getDeclaredTypeOfSymbol(symbol));
    return this.#types([was!, is!], 'given', plain(old.name));
  }

  /** @param place how the sentences call it, unless it has a name of its own. */
  #types([was, is]: Pair<ts.Type>, way: Way, place: string): string[] {
    const name = nameOf(was);
    if (was === is) return [];
    if (way === 'taken') this.#taken.add(name);
    const ids = [was, is].map(type => (type as ts.Type & { readonly id: number }).id);
    const key = [...ids, way].join();
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    this.#known.set(key, []);
    const parts = [partsOf(was), partsOf(is)] as const;
    const facts =
      way === 'given' ? this.#given(parts, name || place) : this.#accepted(parts, name || place);
    this.#known.set(key, facts);
    return facts;
  }

  /** Each value that a program may get now is one that it knows, or one more of an enumeration. */
  #given(parts: Pair<readonly ts.Type[]>, place: string): string[] {
    const [older, newer] = parts;
    const ANYTHING = ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.Void;
    if (older.some(type => type.flags & ANYTHING)) return [];
    return newer.flatMap(one => {
      const partner = this.#partnerOf(one, newer, older);
      if (partner !== undefined) return this.#parts([partner, one], 'given', place);
      if (older.some(old => this.#checker.isTypeAssignableTo(one, old))) return [];
      if (older.some(old => this.#narrowsParameter([old, one]))) return [];
      const enumeration = enumerationOf(one, this.#checker);
      const isOneMore = older.some(old => enumerationOf(old, this.#checker) === enumeration);
      return enumeration && isOneMore ? [] : [`${place} can be ${textOf(one, this.#checker)}`];
    });
  }

  /** Whether the newer type is a part of the type parameter that the older one is. Each text has its own parameter. */
  #narrowsParameter([was, is]: Pair<ts.Type>): boolean {
    const isSame = (one: ts.Type) => one.isTypeParameter() && one.symbol.name === was.symbol.name;
    const own = was.isTypeParameter() ? is.aliasTypeArguments?.find(isSame) : undefined;
    return own !== undefined && this.#checker.isTypeAssignableTo(is, own);
  }

  /** Each value that a program may pass is still taken. */
  #accepted([older, newer]: Pair<readonly ts.Type[]>, place: string): string[] {
    if (newer.some(type => type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown))) return [];
    return older.flatMap(old => {
      const partner = this.#partnerOf(old, older, newer);
      if (partner !== undefined) return this.#parts([old, partner], 'taken', place);
      if (newer.some(one => this.#checker.isTypeAssignableTo(old, one))) return [];
      return [`${place} can't be ${textOf(old, this.#checker)}`];
    });
  }

  /** The only object, or that of the same name, else of the same variant or text. */
  #partnerOf(
    type: ts.Type,
    own: readonly ts.Type[],
    others: readonly ts.Type[],
  ): ts.Type | undefined {
    const objects = others.filter(isObject);
    if (isObject(type) && objects.length === 1 && own.filter(isObject).length === 1)
      return objects[0];
    for (const markOf of [nameOf, variantOf, textOf]) {
      const mark = markOf(type, this.#checker);
      const same = mark && others.find(other => markOf(other, this.#checker) === mark);
      if (same) return same;
    }
    return undefined;
  }

  /** Neither is a union. */
  #parts(types: Pair<ts.Type>, way: Way, place: string): string[] {
    const [was, is] = types;
    if (was === is || !isObject(was)) return [];
    if (types.some(isForeignClass)) return this.#foreign(types, way, place);
    const own = nameOf(was) || place;
    const functions = [
      ...this.#calls(types, way, ts.SignatureKind.Call, place),
      ...this.#calls(types, way, ts.SignatureKind.Construct, `new ${own}`),
    ];
    // Only the package makes one of a class with private members.
    const isMadeHere = way === 'taken' && this.#checker.getPropertiesOfType(is).some(isHidden);
    return isMadeHere ? functions : [...functions, ...this.#members(types, way, own)];
  }

  #foreign([was, is]: Pair<ts.Type>, way: Way, place: string): string[] {
    const [older, newer] = [was, is].map(type =>
      this.#checker.getTypeArguments(type as ts.TypeReference),
    );
    if (was.symbol?.name === is.symbol?.name && older!.length === newer!.length) {
      return older!.flatMap((type, i) => this.#types([type, newer![i]!], way, place));
    }
    const [from, to] = way === 'given' ? [is, was] : [was, is];
    if (this.#checker.isTypeAssignableTo(from, to)) return [];
    return [`${place} is ${textOf(is, this.#checker)}, not ${textOf(was, this.#checker)}`];
  }

  #members([was, is]: Pair<ts.Type>, way: Way, place: string): string[] {
    const older = this.#checker.getPropertiesOfType(was).filter(isPublic);
    const newer = new Map(
      this.#checker
        .getPropertiesOfType(is)
        .filter(isPublic)
        .map(one => [one.name, one]),
    );
    const facts = older.flatMap(old => {
      const member = `${place}.${old.name.replace(/^__@(\w+)@\d+$/, '[$1]')}`;
      const one = newer.get(old.name);
      newer.delete(old.name);
      if (one !== undefined) return this.#member([old, one], way, member);
      if (way === 'given') return [`${member} is gone`];
      // Pick and Omit say what of a value is looked at, and the whole is still taken.
      return was.isClass() || isForeign(is.symbol) ? [] : [`${member} is not taken`];
    });
    const wanted = [...newer.values()].filter(one => way === 'taken' && !isOptional(one));
    return [...facts, ...wanted.map(({ name }) => `${place}.${name} is required`)];
  }

  #member(symbols: Pair<ts.Symbol>, way: Way, member: string): string[] {
    const [old, one] = symbols;
    const types = symbols.map(symbol => this.#valueOf(symbol, isOptional(symbol)));
    const facts = this.#types([types[0]!, types[1]!], way, member);
    if (isOptional(old) === isOptional(one)) return facts;
    if (isOptional(old)) return way === 'taken' ? [`${member} is required`, ...facts] : facts;
    return way === 'given' ? [`${member} may be missing`, ...facts] : facts;
  }

  /** Without the `undefined` of what may be left out. */
  #valueOf(symbol: ts.Symbol, isLeftOut: boolean): ts.Type {
    const type = this.#checker.getTypeOfSymbol(symbol);
    const isNullable = partsOf(type).some(({ flags }) => flags & ts.TypeFlags.Null);
    return isLeftOut && !isNullable ? this.#checker.getNonNullableType(type) : type;
  }

  /** Each way to call the older one is a way to call the newer one. */
  #calls([was, is]: Pair<ts.Type>, way: Way, kind: ts.SignatureKind, place: string): string[] {
    const newer = this.#checker.getSignaturesOfType(is, kind);
    return this.#checker.getSignaturesOfType(was, kind).flatMap(old => {
      const trials = newer.map(one => this.#signatures([old, one], way, place));
      return trials.toSorted((a, b) => a.length - b.length)[0] ?? [`${place}() is gone`];
    });
  }

  #signatures([was, is]: Pair<ts.Signature>, way: Way, place: string): string[] {
    const other = way === 'given' ? 'taken' : 'given';
    const older = was.getParameters();
    const newer = is.getParameters();
    const given = older.flatMap((old, i): string[] => {
      const one = newer[i];
      if (one === undefined) {
        return [`${place}() ${way === 'given' ? 'does not take' : 'is not given'} ${old.name}`];
      }
      const isNeeded = way === 'given' && this.#isLeftOut(old) && !this.#isLeftOut(one);
      const types = [old, one].map(symbol => this.#valueOf(symbol, this.#isLeftOut(symbol)));
      const facts = this.#types([types[0]!, types[1]!], other, `${place}(${old.name})`);
      return isNeeded ? [`${place}() needs ${one.name}`, ...facts] : facts;
    });
    const more = newer.slice(older.length).filter(one => way === 'given' && !this.#isLeftOut(one));
    return [
      ...given,
      ...more.map(({ name }) => `${place}() needs ${name}`),
      ...this.#constraints([was, is], other, place),
      ...this.#types([was.getReturnType(), is.getReturnType()], way, `${place}()`),
    ];
  }

  #constraints(signatures: Pair<ts.Signature>, way: Way, place: string): string[] {
    const [older, newer] = signatures.map(one =>
      (one.getTypeParameters() ?? []).map(type => type.getConstraint()),
    );
    return older!.flatMap((old, i) => {
      const one = newer![i];
      return old && one ? this.#types([old, one], way, place) : [];
    });
  }

  #isLeftOut({ valueDeclaration }: ts.Symbol): boolean {
    const node = valueDeclaration as ts.ParameterDeclaration;
    return this.#checker.isOptionalParameter(node) || node.dotDotDotToken !== undefined;
  }
}

function isOptional(symbol: ts.Symbol): boolean {
  return (symbol.flags & ts.SymbolFlags.Optional) !== 0;
}

function isHidden({ name }: ts.Symbol): boolean {
  return name.startsWith('#') || name.startsWith('__#');
}

function isPublic(symbol: ts.Symbol): boolean {
  const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;
  const isClosed = symbol.declarations?.some(node => ts.getCombinedModifierFlags(node) & hidden);
  return !isHidden(symbol) && !isClosed;
}
