// Runs a check for every combination of some values, within one test.

type Combination<T extends Record<string, readonly unknown[]>> = {
  readonly [K in keyof T]: T[K][number];
};

/** The message of a failure names its combination. */
export async function forEachCombination<const T extends Record<string, readonly unknown[]>>(
  values: T,
  check: (combination: Combination<T>) => unknown,
): Promise<void> {
  let all: object[] = [{}];
  for (const [name, choices] of Object.entries(values))
    all = all.flatMap(one => choices.map(choice => ({ ...one, [name]: choice })));
  for (const combination of all) {
    try {
      await check(combination as Combination<T>);
    } catch (cause) {
      throw new Error(`${JSON.stringify(combination)}: ${cause}`, { cause });
    }
  }
}
