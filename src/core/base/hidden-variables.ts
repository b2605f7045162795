// The self-contained build hides variables such as NODE_OPTIONS and LD_PRELOAD from its own Node, because they belong to the
// image in which it runs. Its starter, scripts/package/runtime/starter.c, gives their names a prefix.

const PREFIX = '_KONTIKI_HIDDEN_';

type Variables = Readonly<Record<string, string | undefined>>;

/** The environment as the starter has got it, for the commands that Kontiki runs. */
export function withHiddenVariables(variables: Variables): Variables {
  const entries = Object.entries(variables);
  if (!entries.some(([name]) => name.startsWith(PREFIX))) return variables;
  return Object.fromEntries(
    entries.map(([name, value]) => [
      name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name,
      value,
    ]),
  );
}
