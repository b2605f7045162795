// The global flags of etcdctl that have another name here, and the passwords on a command line.

export interface Translated {
  readonly args: string[];
  /** The value of --password, which counts as KONTIKI_PASSWORD. */
  readonly password?: string;
}

const RENAMED = new Map([
  ['-w', '--output'],
  ['--write-out', '--output'],
  ['--command-timeout', '--timeout'],
]);
/** Connecting is part of --timeout, and a command ends before a keepalive matters. */
const WITHOUT_EFFECT = ['--dial-timeout', '--keepalive-time', '--keepalive-timeout'];
const PASSWORD = '--password';

/**
 * Translates etcdctl's flags to Kontiki's. Leaves the arguments after `--` alone, and a flag that lacks its value, which the
 * parser then refuses.
 */
export function translateEtcdctlFlags(given: readonly string[]): Translated {
  const args: string[] = [];
  let password: string | undefined;
  for (let i = 0; i < given.length; i++) {
    const arg = given[i]!;
    if (arg === '--') {
      args.push(...given.slice(i));
      break;
    }
    const [, name = '', joined] = /^(-w)=?(json|table|simple)$/.exec(arg) ?? splitFlag(arg);
    const isKnown = RENAMED.has(name) || WITHOUT_EFFECT.includes(name) || name === PASSWORD;
    const value = isKnown ? (joined ?? given[++i]) : undefined;
    const renamed = RENAMED.get(name);
    if (value === undefined) args.push(renamed ?? arg);
    else if (name === PASSWORD) password = value;
    else if (renamed !== undefined) args.push(`${renamed}=${value === 'simple' ? 'plain' : value}`);
  }
  return { args, ...(password !== undefined && { password }) };
}

function splitFlag(arg: string): readonly (string | undefined)[] {
  return /^(-[^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
}

/** Hides the passwords of the arguments in a message of the parser, which quotes what it does not understand. */
export function withoutPasswords(message: string, args: readonly string[]): string {
  const passwords = args.flatMap((arg, i) => {
    const [, name = '', value = args[i + 1] ?? ''] = splitFlag(arg);
    // A mistyped flag too.
    if (/pass?wo?r?d/i.test(name) && !/no-?password|file/i.test(name)) return value;
    const isUser = name === '--user' || (name === '' && args.includes('user'));
    return (isUser && /:(.*)/s.exec(name === '' ? arg : value)?.[1]) || [];
  });
  return passwords
    .filter(password => password !== '' && !password.startsWith('--'))
    .sort((a, b) => b.length - a.length)
    .reduce((text, password) => text.replace(asWord(password), '***'), message);
}

/** A short password must not be replaced inside the words of the message. */
function asWord(text: string): RegExp {
  return new RegExp(`(?<!\\w)${RegExp.escape(text)}(?!\\w)`, 'g');
}
