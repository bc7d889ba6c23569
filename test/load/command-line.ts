export function log(line: string): void {
  const elapsed = new Date(performance.now()).toISOString().slice(14, 19);
  process.stdout.write(`${elapsed}  ${line}\n`);
}

export function seedOf(text: string | undefined): number | undefined {
  if (text !== undefined && !/^\d{1,15}$/.test(text))
    throw new Error(`--seed is "${text}"; expected a whole number of at most 15 digits`);
  return text === undefined ? undefined : Number(text);
}

export function kindsOf<Kind extends string>(
  flag: string,
  text: string | undefined,
  kinds: readonly Kind[],
): readonly Kind[] | undefined {
  return text?.split(',').map((word) => {
    const kind = kinds.find((each) => each === word);
    if (kind === undefined) throw new Error(`${flag} has "${word}"; expected some of ${kinds.join(', ')}`);
    return kind;
  });
}

/** Keeps the process alive after Ctrl-C, so that it can remove its cluster. */
export function interruptionSignal(): AbortSignal {
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(name, () => interruption.abort(new Error(`interrupted by ${name}`)));
  return interruption.signal;
}
