// The Secret `STACK.settings` has the current settings, and `STACK.settings.N` a copy of each recent version.

import { resources, type Secret } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { found } from '@berth/client';
import {
  type FileReading,
  fromParsedSettings,
  noSettings,
  type ParsedSettings,
  type SettingsUses,
  type StackSettings,
  type StoredFile,
} from '@berth/compose';
import { beginRemoval, created, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { decodeText, encodeText, type StackAccess, secretPath } from './release-records.ts';

/** The Secrets lack the stack's own label, so that no deploy prunes them. */
const settingsLabel = 'berth.dev/settings-of';
const settingsType = 'berth.dev/stack-settings';
/** Settings of the format 1 may lack `written`. The last one is the format in which they are stored. */
const formats = ['1', '2'] as const;
/** Below the size of a ConfigMap, which holds the settings if a service mounts them. */
export const settingsBytesMax: number = 512 * 1024;
const versionsKept = 10;
/** After this many conflicts with other writers, a change fails. */
const attemptsMax = 10;

type SecretData = NonNullable<Secret['data']>;

/** The key `settings`. A write by 0.5.0 drops `written`, which therefore is never older than the other fields. */
interface StoredForm extends Partial<ParsedSettings> {
  readonly written?: Pick<
    StackSettings,
    'earlierNames' | 'files' | 'lines' | 'profiles' | 'projectEnvFiles' | 'rehearses'
  > & {
    readonly envFiles: readonly (readonly [string, StoredFile])[];
    readonly uses?: Omit<SettingsUses, 'readings'> & {
      readonly readings: readonly (readonly [string, readonly FileReading[]])[];
    };
  };
}

export interface SettingsVersion {
  readonly settings: StackSettings;
  readonly version: number;
  readonly data: SecretData;
}

export interface CurrentSettings extends SettingsVersion {
  readonly secret: Secret;
  /** The copies by their version, oldest first. They lack the current one if 0.5.0 or a restore has written it. */
  readonly copies: ReadonlyMap<number, Secret>;
}

const settingsName = (stack: string): string => `${stack}.settings`;

function settingsSecret(context: StackAccess): Promise<Secret | undefined> {
  return found<Secret>(context.client, secretPath(context, settingsName(context.stack)));
}

/** One list has the current Secret and the copies of the same moment. */
async function settingsSecrets(context: StackAccess) {
  const name = settingsName(context.stack);
  const [named, listed] = await Promise.all([
    settingsSecret(context),
    objectsOf<StackObject & Secret>(context, resources.secrets, `${settingsLabel}=${context.stack}`),
  ]);
  const copies = listed
    .map((secret) => [Number(secret.metadata.name.slice(name.length + 1)), secret] as const)
    .filter(([version, { metadata }]) => metadata.name === `${name}.${version}`)
    .sort(([one], [other]) => one - other);
  return { secret: listed.find(({ metadata }) => metadata.name === name) ?? named, copies: new Map(copies) };
}

/** Undefined if the stack has none. Settings that cannot be read are an error, because local files are no substitute. */
export async function storedSettings(context: StackAccess): Promise<CurrentSettings | undefined> {
  const { copies, secret } = await settingsSecrets(context);
  return secret && currentIn(secret, copies, context);
}

function currentIn(secret: Secret, copies: CurrentSettings['copies'], context: StackAccess): CurrentSettings {
  const { data = {} } = secret;
  const settings = settingsIn(data, context);
  const [newest = 0, copy] = [...copies].at(-1) ?? [];
  const copied = copy && parsedSettings(copy.data ?? {});
  return { settings, data, secret, copies, version: copied && isSameVersion(copied, settings) ? newest : newest + 1 };
}

/** Undefined if that version is no longer kept. */
export function settingsVersion(
  context: StackAccess,
  current: CurrentSettings,
  version: number,
): SettingsVersion | undefined {
  const data = version === current.version ? current.data : current.copies.get(version)?.data;
  return data && { settings: settingsIn(data, context), version, data };
}

function settingsIn(data: SecretData, { namespace, stack }: StackAccess): StackSettings {
  const title = `the settings of the stack ${stack}`;
  const format = decodeText(data['format']);
  if (/^\d+$/.test(format) && !formats.some((each) => each === format))
    throw new Error(`${title} have the format ${format}, but this command reads only 1 and 2; upgrade it`);
  const settings = parsedSettings(data);
  if (settings !== undefined) return settings;
  const remove = `berth stack env rm ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
  throw new Error(`${title} in the Secret ${settingsName(stack)} are damaged; run "${remove}", and import them again`);
}

function parsedSettings(data: SecretData): StackSettings | undefined {
  try {
    const form = JSON.parse(decodeText(data['settings'])) as StoredForm;
    if (form.written === undefined) return fromParsedSettings(form as ParsedSettings);
    const { earlierNames, envFiles, files, lines, profiles, projectEnvFiles, rehearses, uses } = form.written;
    return {
      ...(rehearses && { rehearses }),
      ...{ files: [...files], profiles: [...profiles], projectEnvFiles: [...projectEnvFiles], lines, earlierNames },
      envFiles: new Map(envFiles),
      uses: uses && { ...uses, readings: new Map(uses.readings) },
    };
  } catch {
    // The parser's message could quote a value.
    return undefined;
  }
}

function dataOf(settings: StackSettings): SecretData {
  const { earlierNames, envFiles, files, lines, profiles, projectEnvFiles, rehearses, uses } = settings;
  const bytesOf = (value: object): number => new TextEncoder().encode(JSON.stringify(value)).length;
  const texts = { files, profiles, envFiles: [...envFiles], projectEnvFiles, lines, earlierNames, rehearses };
  if (bytesOf(texts) > settingsBytesMax)
    throw new Error(
      `nothing was changed: the settings would have ${bytesOf(texts)} bytes; the limit is ${settingsBytesMax}`,
    );
  const written = { ...texts, ...(uses && { uses: { ...uses, readings: [...uses.readings] } }) };
  const form: StoredForm = { written };
  return { format: encodeText(formats[1]), settings: encodeText(JSON.stringify(form)) };
}

/** The times of files and the uses only describe the settings. */
function isSameVersion(one: StackSettings, other: StackSettings): boolean {
  const essence = ({ envFiles, files, lines, profiles, projectEnvFiles, rehearses = false }: StackSettings): string => {
    const texts = [...envFiles].map(([path, { isQuoted, text }]) => [path, text, isQuoted]);
    return JSON.stringify([files, profiles, texts, projectEnvFiles, lines, rehearses]);
  };
  return essence(one) === essence(other);
}

/** Copies the version, so that its number keeps its meaning. False if a quota or the user's role prevents that. */
export async function keepVersion(context: StackAccess, current: CurrentSettings): Promise<boolean> {
  const { client, stack } = context;
  const { copies, data, secret, version } = current;
  if (copies.has(version)) return true;
  const { name = '', uid = '' } = secret.metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name, uid }];
  const metadata = { name: `${name}.${version}`, labels: { [settingsLabel]: stack }, ownerReferences };
  try {
    for (const [number, copy] of copies)
      if (number <= version - versionsKept) await beginRemoval(client, secretPath(context, copy.metadata.name));
    const body: Secret = { apiVersion: 'v1', kind: 'Secret', metadata, type: settingsType, data };
    await created(client, { path: secretPath(context), body });
    return true;
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return false;
    throw error;
  }
}

export interface SettingsChange {
  readonly before: SettingsVersion | undefined;
  readonly after: SettingsVersion;
  /** Whether `before` is kept. */
  readonly isRevertible: boolean;
}

/** It gets the settings to edit, and returns new ones, an earlier version, or nothing to leave them as they are. */
type Change = (
  settings: StackSettings,
  current: CurrentSettings | undefined,
) => Promise<StackSettings | SettingsVersion | undefined>;

/** Stores the result of `change`, which is called again if another user has changed the settings meanwhile. */
export async function changeSettings(context: StackAccess, change: Change): Promise<SettingsChange | undefined> {
  const { client, stack } = context;
  for (let attempt = 1; ; attempt++) {
    const { copies, secret } = await settingsSecrets(context);
    const before = secret && currentIn(secret, copies, context);
    const result = await change({ ...(before?.settings ?? noSettings), earlierDotEnv: undefined }, before);
    if (result === undefined) return undefined;
    const { data, settings } = 'data' in result ? result : { settings: result, data: dataOf(result) };
    // The form of 0.5.0 also has the order of the variables in `.env`.
    if (before?.settings.earlierDotEnv !== undefined && isSameVersion(before.settings, settings))
      return { before, after: before, isRevertible: true };
    const isRevertible = before !== undefined && (await keepVersion(context, before));
    const metadata = secret?.metadata ?? { name: settingsName(stack), labels: { [settingsLabel]: stack } };
    const body: Secret = { apiVersion: 'v1', kind: 'Secret', metadata, type: settingsType, data };
    const request = {
      method: secret ? 'PUT' : 'POST',
      path: secretPath(context, secret?.metadata.name),
      body,
    } as const;
    const stored = await client.json<Secret>(request).catch((error: unknown) => {
      if (!(error instanceof ApiFailure && error.code === 409) || attempt === attemptsMax) throw error;
    });
    if (!stored) continue;
    const after = currentIn(
      stored,
      before && isRevertible ? new Map([...copies, [before.version, before.secret]]) : copies,
      context,
    );
    // The change is stored, and the next command makes a missing copy.
    await keepVersion(context, after).catch(() => false);
    return { before, after, isRevertible };
  }
}

/** It changes with every write of the settings, and is empty without any. */
export function settingsStamp(secret: Secret | undefined): string {
  return secret === undefined ? '' : `${secret.metadata.uid}/${secret.metadata.resourceVersion}`;
}

/** A plan was made with settings that are no longer current. */
export class SettingsChanged extends Error {}

/** Whether the settings have been written, or removed, since they had this stamp. */
export async function haveSettingsChanged(context: StackAccess, stamp: string | undefined): Promise<boolean> {
  return stamp !== undefined && stamp !== settingsStamp(await settingsSecret(context));
}

/** Also true for settings that cannot be read. */
export async function hasSettings(context: StackAccess): Promise<boolean> {
  return (await settingsSecret(context)) !== undefined;
}

/** Deletes all versions. */
export async function removeSettings(context: StackAccess): Promise<void> {
  const { copies } = await settingsSecrets(context);
  for (const name of [settingsName(context.stack), ...[...copies.values()].map(({ metadata }) => metadata.name)])
    await beginRemoval(context.client, secretPath(context, name));
}
