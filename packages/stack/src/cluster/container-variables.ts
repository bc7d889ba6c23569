import { type ApiObject, base64Decode, type Container, type Secret } from '@berth/api';
import { hasParts, isPartName, variablesSecretName, withCommands, withParts } from '@berth/api/stack';
import { literalText } from '@berth/compose';

interface Variable {
  /** As the program gets it. */
  readonly value: string;
  /** It is not written in the Compose file. */
  readonly isSecret: boolean;
}

/** The variables of a stack's container. Those of a Secret that is not among `objects` are absent. */
export function variablesOf(container: Container, objects: readonly ApiObject[]): ReadonlyMap<string, Variable> {
  const imported = importedValues(container, objects);
  const variables = new Map<string, Variable>();
  for (const [name, value] of imported) if (!isPartName(name)) variables.set(name, { value, isSecret: true });
  for (const { name, value = '' } of container.env ?? [])
    variables.set(name, { value: expanded(value, imported), isSecret: hasParts(value) });
  return variables;
}

/** The container as if all of its values were written in the Compose file. It is for comparisons, and never stored. */
export function withInlineValues<T extends Container>(container: T, objects: readonly ApiObject[]): T {
  const imported = importedValues(container, objects);
  if (imported.size === 0) return container;
  const { envFrom: _envFrom, ...inline } = withCommands(container, (words, place) =>
    words.map((word) =>
      place === 'entry' ? literalText(expanded(word, imported)) : withParts(word, (name) => imported.get(name)),
    ),
  );
  const env = [...variablesOf(container, objects)].map(([name, { value }]) => ({ name, value: literalText(value) }));
  return { ...(inline as T), env };
}

/** A review looks up the Secrets of every service in the same list. */
const indexes = new WeakMap<readonly ApiObject[], ReadonlyMap<string | undefined, readonly Secret[]>>();

function secretNamed(objects: readonly ApiObject[], name: string | undefined): Secret | undefined {
  const secrets = () => objects.filter((each): each is Secret => each.kind === 'Secret');
  const index = indexes.get(objects) ?? Map.groupBy(secrets(), ({ metadata }) => metadata.name);
  indexes.set(objects, index);
  return index.get(name)?.[0];
}

/** A plan for some services has only the plain Secret of the others, which has the content in use. */
function importedValues({ envFrom = [], name }: Container, objects: readonly ApiObject[]): ReadonlyMap<string, string> {
  const named = (wanted: string | undefined) => secretNamed(objects, wanted);
  const entries = envFrom.flatMap(({ secretRef }) =>
    Object.entries((named(secretRef?.name) ?? named(variablesSecretName(name)))?.data ?? {}),
  );
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  return new Map(entries.map(([key, data]) => [key, decoder.decode(base64Decode(data))]));
}

function expanded(text: string, values: ReadonlyMap<string, string>): string {
  return text.replaceAll(/\$\$|\$\((\w+)\)/g, (whole, name?: string) => (name ? (values.get(name) ?? whole) : '$'));
}
