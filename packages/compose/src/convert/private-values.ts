// Moves the values that are not written in the Compose file out of the pod templates, which every reader of a stack sees.
import { base64Encode, type Container, type Secret } from '@berth/api';
import { postBackupPrefix, preBackupPrefix } from '@berth/api/backup';
import { partName, variablesSecretName, withCommands } from '@berth/api/stack';
import { valueMark } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { shellWords } from '../syntax/shell-words.ts';
import { type ComposeService, type Conversion, literalText, serviceLabel, stackLabel } from './object-parts.ts';
import { containerLabels } from './pods.ts';
import { templateOf } from './workload-template.ts';
import { type Workload, withContainers, withPodAnnotations } from './workloads.ts';

/** What a reader may see of a container. */
export interface PublicTexts {
  /** `value` is escaped as in a pod's spec. */
  hasVariable(name: string, value: string): boolean;
  /**
   * The words of a command, with a `valueMark` for each private part. Undefined if all of it is public. `place` is a
   * `CommandPlace`, or the annotation of a backup hook.
   */
  wordsAt(place: string): readonly string[] | undefined;
}

/** Each container with private values imports them from a Secret of its own. */
export function withPrivateValues(
  workload: Workload,
  publicOf: (container: string) => PublicTexts | undefined,
): { readonly workload: Workload; readonly secrets: readonly Secret[] } {
  const { labels = {}, name: service = '', namespace = '' } = workload.metadata;
  const secrets: Secret[] = [];
  const hooks: Record<string, string> = {};
  const changed = withContainers(workload, (container): Container => {
    const shown = publicOf(container.name);
    if (shown === undefined) return container;
    const values = new PrivateValues();
    const hide = (words: readonly string[], place: string): readonly string[] => {
      const forms = shown.wordsAt(place);
      return forms ? words.map((word) => values.hide(word, forms, { isEscaped: place === 'entry' })) : words;
    };
    const { env: all = [], ...rest } = withCommands(container, hide);
    for (const key of [preBackupPrefix, postBackupPrefix].map((prefix) => prefix + container.name)) {
      const hook = shown.wordsAt(key) && templateOf(workload).metadata?.annotations?.[key];
      if (hook) hooks[key] = JSON.stringify(hide(JSON.parse(hook), key));
    }
    const env = all.flatMap(({ name, value = '' }) => {
      if (value === '' || shown.hasVariable(name, value)) return { name, value };
      // Not every name of a variable can be a key of a Secret.
      if (!/^[\w-][\w.-]{0,252}$/.test(name)) return { name, value: values.hide(value, [], { isEscaped: true }) };
      values.data.set(name, unescaped(value));
      return [];
    });
    if (values.data.size === 0) return container;
    const name = variablesSecretName(container.name);
    const encoded = [...values.data].map(([key, value]) => [key, base64Encode(new TextEncoder().encode(value))]);
    const metadata = { name, namespace, labels: { [stackLabel]: labels[stackLabel] ?? '', [serviceLabel]: service } };
    secrets.push({ apiVersion: 'v1', kind: 'Secret', metadata, data: Object.fromEntries(encoded) });
    return { ...rest, ...(env.length > 0 && { env }), envFrom: [{ secretRef: { name } }] };
  });
  return { workload: withPodAnnotations(changed, hooks), secrets };
}

const unescaped = (text: string): string => text.replaceAll('$$', '$');

class PrivateValues {
  readonly data = new Map<string, string>();
  /** The references of the parts of commands, by their variable and value. */
  readonly #references = new Map<string, string>();

  /** Keeps as much of the word as one of `forms` shows. A variable may have given several words, which match no form. */
  hide(given: string, forms: readonly string[], { isEscaped }: { readonly isEscaped: boolean }): string {
    const word = isEscaped ? unescaped(given) : given;
    if (word === '' || forms.includes(word)) return given;
    const [pieces = []] = [...forms, valueMark()]
      .map((form) => piecesOf(word, form.split('\0')))
      .filter((each) => each !== undefined)
      .toSorted((one, other) => publicLength(other) - publicLength(one));
    return pieces
      .map(({ text, variable }) => {
        if (variable !== undefined) return text && this.#reference(text, variable);
        return isEscaped ? literalText(`${text}$`).slice(0, -1) : text;
      })
      .join('');
  }

  #reference(value: string, variable: string): string {
    const name = this.#references.get(`${variable}=${value}`) ?? partName(this.#references.size + 1, variable);
    this.#references.set(`${variable}=${value}`, name);
    this.data.set(name, value);
    return `$(${name})`;
  }
}

/** Without a variable, the text is public. */
interface Piece {
  readonly text: string;
  readonly variable?: string;
}

const publicLength = (pieces: readonly Piece[]): number =>
  pieces.reduce((sum, { text, variable }) => sum + (variable === undefined ? text.length : 0), 0);

/** In `form`, public texts alternate with the names of variables. Undefined if the word does not have that form. */
function piecesOf(word: string, [first = '', ...form]: readonly string[]): readonly Piece[] | undefined {
  if (form.length === 0 || !word.startsWith(first)) return undefined;
  const pieces: Piece[] = [{ text: first }];
  let rest = word.slice(first.length);
  for (let index = 0; index < form.length; index += 2) {
    const [variable = '', text = ''] = form.slice(index);
    const at = index + 2 < form.length ? rest.indexOf(text) : rest.endsWith(text) ? rest.length - text.length : -1;
    if (at < 0) return undefined;
    pieces.push({ text: rest.slice(0, at), variable }, { text });
    rest = rest.slice(at + text.length);
  }
  return pieces;
}

/** What the Compose file itself says of a service. */
export function writtenTexts(service: ComposeService, conversion: Conversion): PublicTexts {
  const { fields } = service;
  const written = fields
    .pairs('environment')
    .flatMap(([name, text, at]) => (text === undefined || at.written !== undefined ? [] : name));
  const given = new Set(fields.fields('environment')?.names);
  const hookWords = (key: string) => formsOf(fields.items(key).map((hook) => [hook, 'command']));
  const wordsAt = (place: string): readonly string[] | undefined => {
    if (place === 'entry') return formsOf(['entrypoint', 'command'].map((key) => [fields, key]));
    // The printed objects may be applied to Kubernetes, which expands no variable in other commands.
    if (conversion.cluster === undefined) return undefined;
    if (place === 'check') return formsOf([[fields.fields('healthcheck'), 'test']]);
    if (place === 'postStart' || place === 'preStop') return hookWords(place === 'preStop' ? 'pre_stop' : 'post_start');
    const labels = [...containerLabels(service, conversion), ...fields.pairs('annotations')];
    return labels.some(([key, , at]) => key === place && at.written !== undefined) ? [] : undefined;
  };
  return { hasVariable: (name) => written.includes(name) || !(given.has(name) || fields.has('env_file')), wordsAt };
}

/** The words that these commands have in a container, whether a shell gets them or they are split. */
function formsOf(commands: readonly (readonly [Fields | undefined, string])[]): readonly string[] | undefined {
  const lists = commands.map(([fields, key]) => fields?.texts(key) ?? []);
  if (lists.flat().every(({ at }) => at.written === undefined)) return undefined;
  return lists.flatMap((list) => {
    const words = list.map(({ at, text }) => at.written ?? text);
    return [
      ...words,
      ...(shellWords(words.length === 1 ? words.join() : '') ?? []),
      '/bin/sh',
      '-c',
      words.slice(1).join(' '),
    ];
  });
}
