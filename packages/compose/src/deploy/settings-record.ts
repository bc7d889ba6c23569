import type { Secret } from '@berth/api';
import { ApiFailure, found } from '@berth/client';
import { noSettings, type StackSettings } from '../project/stack-settings.ts';
import { decodeText, encodeText, type StackAccess, secretPath } from './release-records.ts';
import { beginRemoval } from './stack-objects.ts';

/** The Secret lacks the stack's own label, so that no deploy prunes it. */
const settingsLabel = 'berth.dev/settings-of';
const settingsFormat = '1';
/** Below the size of a ConfigMap, which holds the settings if a service mounts them. */
const settingsBytesMax = 512 * 1024;
/** After this many conflicts with other writers, a change fails. */
const attemptsMax = 10;

/** The key `settings`. Later versions only add fields, and raise `format` if earlier ones must not use it. */
interface StoredForm extends Pick<StackSettings, 'files' | 'modifiedAtMs' | 'profiles'> {
  readonly variables: readonly (readonly [string, string])[];
  readonly imports: readonly (readonly [string, readonly string[]])[];
}

const settingsName = (stack: string): string => `${stack}.settings`;

function settingsSecret(context: StackAccess): Promise<Secret | undefined> {
  return found<Secret>(context.client, secretPath(context, settingsName(context.stack)));
}

/** Undefined if the stack has none. Settings that cannot be read are an error, because local files are no substitute. */
export async function storedSettings(context: StackAccess): Promise<StackSettings | undefined> {
  const secret = await settingsSecret(context);
  return secret && settingsIn(secret, context);
}

function settingsIn({ data = {} }: Secret, { namespace, stack }: StackAccess): StackSettings {
  const title = `the settings of the stack ${stack}`;
  const format = decodeText(data['format']);
  if (/^\d+$/.test(format) && format !== settingsFormat)
    throw new Error(`${title} have the format ${format}, but this command reads only ${settingsFormat}; upgrade it`);
  try {
    const {
      files,
      imports,
      modifiedAtMs = {},
      profiles,
      variables,
    } = JSON.parse(decodeText(data['settings'])) as StoredForm;
    return {
      files: [...files],
      profiles: [...profiles],
      variables: new Map(variables),
      imports: new Map(imports),
      modifiedAtMs,
    };
  } catch {
    // The parser's message could quote a value.
    const remove = `berth stack env rm ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
    throw new Error(
      `${title} in the Secret ${settingsName(stack)} are damaged; run "${remove}", and import them again`,
    );
  }
}

/** Stores the result of `change`, which is called again if another user has changed the settings meanwhile. */
export async function changeSettings(
  context: StackAccess,
  change: (settings: StackSettings) => StackSettings,
): Promise<{ readonly before: StackSettings; readonly after: StackSettings }> {
  const { client, stack } = context;
  for (let attempt = 1; ; attempt++) {
    const secret = await settingsSecret(context);
    const before = secret === undefined ? noSettings : settingsIn(secret, context);
    const after = change(before);
    const body: Secret = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: secret?.metadata ?? { name: settingsName(stack), labels: { [settingsLabel]: stack } },
      type: 'berth.dev/stack-settings',
      data: { format: encodeText(settingsFormat), settings: encodeText(storedText(after)) },
    };
    try {
      await client.json({ method: secret ? 'PUT' : 'POST', path: secretPath(context, secret?.metadata.name), body });
      return { before, after };
    } catch (error) {
      if (!(error instanceof ApiFailure && error.code === 409) || attempt === attemptsMax) throw error;
    }
  }
}

function storedText({ files, imports, modifiedAtMs = {}, profiles, variables }: StackSettings): string {
  const form: StoredForm = { files, profiles, variables: [...variables], imports: [...imports], modifiedAtMs };
  const text = JSON.stringify(form);
  const { length } = new TextEncoder().encode(text);
  if (length > settingsBytesMax)
    throw new Error(`nothing was changed: the settings would have ${length} bytes; the limit is ${settingsBytesMax}`);
  return text;
}

/** Also true for settings that cannot be read. */
export async function hasSettings(context: StackAccess): Promise<boolean> {
  return (await settingsSecret(context)) !== undefined;
}

export function removeSettings(context: StackAccess): Promise<void> {
  return beginRemoval(context.client, secretPath(context, settingsName(context.stack)));
}
