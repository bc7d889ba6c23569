/** The stage of a Dockerfile that becomes the image, with the stages that it continues. */
export interface FinalStage {
  /** The image in the first of their `FROM` lines. */
  readonly base: string;
  /** The number of their instructions that can add a layer. */
  readonly layersMax: number;
}

const addingLayers = new Set(['ADD', 'COPY', 'RUN', 'WORKDIR']);

/** `args` are the options of `docker build`. Undefined for `scratch`, and for a base that only the builder can tell. */
export function finalStage(dockerfile: string, args: readonly string[]): FinalStage | undefined {
  const given = (flag: string): readonly string[] =>
    args.flatMap((arg) => (arg.startsWith(`--${flag}=`) ? arg.slice(flag.length + 3) : []));
  const [overrides, contexts] = [new Map(given('build-arg').map(pairOf)), new Map(given('build-context').map(pairOf))];
  const variables = new Map<string, string | undefined>();
  const stages = new Map<string, FinalStage>();
  let stage: { base: string; layersMax: number } | undefined;
  for (const [keyword = '', ...words] of instructionsOf(dockerfile)) {
    const instruction = keyword.toUpperCase();
    if (instruction === 'FROM') {
      const [written = '', , alias] = words.filter((word) => !word.startsWith('--'));
      const base = expanded(written, variables);
      stage = { base, layersMax: 0, ...stages.get(base.toLowerCase()) };
      if (alias !== undefined) stages.set(alias.toLowerCase(), stage);
    } else if (stage !== undefined) stage.layersMax += Number(addingLayers.has(instruction));
    else if (instruction === 'ARG')
      for (const [name, value] of words.map(pairOf))
        variables.set(name, overrides.get(name) ?? (value && expanded(value, variables)));
  }
  const target = given('target').at(-1);
  const final = target === undefined ? stage : stages.get(target.toLowerCase());
  const isImage = final !== undefined && /^\w[\w.:@/-]*\w$/.test(final.base) && final.base !== 'scratch';
  return isImage && !contexts.has(final.base) ? final : undefined;
}

function pairOf(text: string): readonly [name: string, value: string | undefined] {
  const at = text.indexOf('=');
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

/** The words of each instruction, without comments and here-documents. */
function instructionsOf(dockerfile: string): readonly (readonly string[])[] {
  return dockerfile
    .replaceAll('\r', '')
    .replace(/^[ \t]*#.*\n/gm, '')
    .replace(/\\[ \t]*\n/g, '')
    .replace(/<<-?(["']?)(\w+)\1.*\n(?:.*\n)*?\t*\2$/gm, '')
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
}

/** A variable without a value stays, so that the result is no name of an image. */
function expanded(word: string, variables: ReadonlyMap<string, string | undefined>): string {
  return word
    .replace(/["']/g, '')
    .replace(
      /\$(?:(\w+)|\{(\w+)(?::-([^}]*))?\})/g,
      (whole, bare?: string, braced?: string, otherwise?: string) =>
        variables.get(bare ?? braced ?? '') || (otherwise ?? whole),
    );
}
