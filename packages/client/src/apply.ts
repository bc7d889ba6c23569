import { deepEqual, type JsonClient, kindOfObject, lastApplied, threeWayPatch, withLastApplied } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { ManifestObject } from './manifests.ts';
import { pathOf, qualifiedName, type Target } from './resources.ts';

export interface LiveObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly resourceVersion?: string;
    readonly generation?: number;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [field: string]: unknown;
}

/** Attempts per object. Another client may write between our read and our patch. */
const attemptsMax = 5;
const firstPauseMs = 50;

export interface ApplyCommand {
  readonly client: JsonClient;
  readonly terminal: { error(text: string): void };
  /** `true` is a dry run on the server. `client` sends no write, so `after` is the object of the file. */
  readonly options: { readonly dryRun: boolean | 'client' };
}

export type ApplyOutcome = 'created' | 'configured' | 'unchanged';

/** The result of applying an object, with its versions as the server returned them. */
export interface Applied {
  readonly outcome: ApplyOutcome;
  readonly before: LiveObject | undefined;
  readonly after: LiveObject;
}

/** Applies one object, retrying on conflicts. */
export async function applyOne(
  command: ApplyCommand,
  world: { readonly timers: { sleep(ms: number): Promise<void> } },
  object: ManifestObject,
  target: Target,
): Promise<Applied> {
  const wanted = withLastApplied(object, target.namespace);
  for (let attempt = 1; ; attempt++) {
    try {
      return await applyOnce(command, target, wanted);
    } catch (error) {
      const isRace = error instanceof ApiFailure && error.code === 409;
      if (!isRace || attempt >= attemptsMax) throw error;
      await world.timers.sleep(firstPauseMs * attempt);
    }
  }
}

async function applyOnce(command: ApplyCommand, target: Target, wanted: ManifestObject): Promise<Applied> {
  const { client, options, terminal } = command;
  const query = {
    fieldManager: 'berth-apply',
    fieldValidation: 'Strict',
    dryRun: options.dryRun ? 'All' : undefined,
  };
  const path = pathOf(target.resource, target.namespace, target.name);
  const current = await find(client, path);
  if (current === undefined) {
    if (options.dryRun === 'client') return { outcome: 'created', before: undefined, after: wanted };
    const collection = pathOf(target.resource, target.namespace);
    const after = await client.json<LiveObject>({ method: 'POST', path: collection, query, body: wanted });
    return { outcome: 'created', before: undefined, after };
  }
  const applied = lastApplied(current);
  if (applied === undefined) {
    terminal.error(
      `Warning: ${qualifiedName(target.resource)}/${target.name} was not created by apply; fields that the file omits are left unchanged`,
    );
  }
  const message = kindOfObject(wanted.apiVersion, wanted.kind)?.message;
  const body = threeWayPatch(message, { applied, current, wanted });
  if (Object.keys(body).length === 0) return { outcome: 'unchanged', before: current, after: current };
  if (options.dryRun === 'client') return { outcome: 'configured', before: current, after: wanted };
  const contentType = message === undefined ? 'application/merge-patch+json' : 'application/strategic-merge-patch+json';
  const after = await client.json<LiveObject>({ method: 'PATCH', path, query, contentType, body });
  return { outcome: isSame(current, after, options.dryRun) ? 'unchanged' : 'configured', before: current, after };
}

async function find(client: JsonClient, path: string): Promise<LiveObject | undefined> {
  try {
    return await client.json<LiveObject>({ path });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404 && error.reason === 'NotFound') return undefined;
    throw error;
  }
}

/** A no-op update keeps the resourceVersion. A dry run always keeps it, so compare the content instead. */
function isSame(before: LiveObject, after: LiveObject, dryRun: boolean): boolean {
  if (!dryRun) return before.metadata.resourceVersion === after.metadata.resourceVersion;
  const content = (object: LiveObject) => ({
    ...object,
    metadata: { ...object.metadata, resourceVersion: undefined, managedFields: undefined },
  });
  return deepEqual(content(before), content(after));
}
