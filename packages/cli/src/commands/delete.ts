import { type Target, unlessGone } from '@berth/client';
import { discover, pathOf, qualifiedName, selectionsOf } from '@berth/client/basics';
import { type ManifestRun, runManifests } from '../apply/manifest-run.ts';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface DeleteOptions extends ManifestRun {
  readonly selector?: string;
  readonly all?: boolean;
  readonly wait: boolean;
  readonly ignoreNotFound?: boolean;
  /** Seconds. */
  readonly gracePeriod?: number;
}

/** The object if its deletion is pending, otherwise a Status that identifies it. */
interface DeleteAnswer {
  readonly metadata?: { readonly uid?: string };
  readonly details?: { readonly uid?: string };
}

interface Deleted {
  readonly target: Target;
  readonly uid: string | undefined;
}

/**
 * `berth delete TYPE NAME…`, `-l SELECTOR`, `--all`, `-f FILE` or `-k DIRECTORY`. Waits until the objects are gone,
 * unless `--no-wait` is set.
 */
export async function deleteObjects(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  options: DeleteOptions,
): Promise<number> {
  const deleted: Deleted[] = [];
  const remove = async (target: Target): Promise<string> => {
    const gone = await deleteOne(client, target, options);
    if (gone === undefined) return 'not found';
    terminal.line(`${qualifiedName(target.resource)} "${target.name}" deleted`);
    deleted.push(gone);
    return 'deleted';
  };
  const exitCode = await removeAll({ client, terminal, args, options }, remove);
  // The kind may have been deleted with its definition.
  for (const { target, uid } of options.wait ? deleted : []) await waitUntilGone(client, target, uid).catch(unlessGone);
  return exitCode;
}

interface DeleteCommand {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly args: readonly string[];
  readonly options: DeleteOptions;
}

async function removeAll(command: DeleteCommand, remove: (target: Target) => Promise<string>): Promise<number> {
  const { client, options, terminal, args } = command;
  if (options.filename !== undefined || options.kustomize !== undefined) {
    if (args.length > 0) throw new Error('specify either -f FILE or TYPE NAME, not both');
    return runManifests(client, terminal, options, (_manifest, target) => remove(target));
  }
  let exitCode = 0;
  for (const target of await findTargets(client, args, options)) {
    try {
      await remove(target);
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      terminal.error(error.line);
      exitCode = 1;
    }
  }
  return exitCode;
}

/** Returns undefined if the object does not exist and `--ignore-not-found` is set. */
async function deleteOne(client: ApiClient, target: Target, options: DeleteOptions): Promise<Deleted | undefined> {
  try {
    const answer = await client.json<DeleteAnswer>({
      method: 'DELETE',
      path: pathOf(target.resource, target.namespace, target.name),
      body: {
        propagationPolicy: 'Background',
        ...(options.gracePeriod === undefined ? {} : { gracePeriodSeconds: options.gracePeriod }),
      },
    });
    return { target, uid: answer.metadata?.uid ?? answer.details?.uid };
  } catch (error) {
    if (options.ignoreNotFound === true && error instanceof ApiFailure && error.code === 404) return undefined;
    throw error;
  }
}

async function findTargets(
  client: ApiClient,
  args: readonly string[],
  { all, namespace: asked, selector }: DeleteOptions,
): Promise<readonly Target[]> {
  if (args.length === 0) throw new Error('specify what to delete: TYPE NAME, TYPE -l SELECTOR, TYPE --all, or -f FILE');
  const targets: Target[] = [];
  for (const { resource, names } of selectionsOf(await discover(client), args)) {
    const namespace = resource.namespaced ? (asked ?? client.namespace) : undefined;
    const isListed = selector !== undefined || all === true;
    if (isListed === names.length > 0) {
      throw new Error(`specify which ${resource.plural} to delete with exactly one of NAME, -l SELECTOR and --all`);
    }
    const chosen = isListed ? await listedNames(client, pathOf(resource, namespace), selector) : names;
    targets.push(...chosen.map((name) => ({ resource, namespace, name })));
  }
  return targets;
}

interface NameList {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly {
    readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  }[];
}

async function listedNames(
  client: ApiClient,
  path: string,
  labelSelector: string | undefined,
): Promise<readonly string[]> {
  const { items } = await client.json<NameList>({ path, query: { labelSelector } });
  return items.map(({ metadata }) => metadata.name);
}

/** Waits until the object is not found or has a different UID. Lists again if the watch closes early. */
async function waitUntilGone(client: ApiClient, target: Target, uid: string | undefined): Promise<void> {
  const path = pathOf(target.resource, target.namespace);
  const fieldSelector = `metadata.name=${target.name}`;
  // Only the deletion of a claim can be cancelled.
  const isClaim = target.resource.kind === 'PersistentVolumeClaim';
  for (;;) {
    const { items, metadata } = await client.json<NameList>({ path, query: { fieldSelector } });
    const [item] = items;
    if (item === undefined || (uid !== undefined && item.metadata.uid !== uid)) return;
    if (isClaim && item.metadata.deletionTimestamp === undefined)
      throw new Error(`the deletion of claim ${target.name} was cancelled`);
    const { resourceVersion } = metadata;
    const stream = await client.open({ path, query: { fieldSelector, watch: true, resourceVersion } });
    for await (const line of lines(stream)) {
      if (isClaim || (JSON.parse(line) as { readonly type: string }).type === 'DELETED') break;
    }
    stream.destroy();
  }
}
