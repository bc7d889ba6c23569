import {
  type Applied,
  type ApplyCommand,
  applyOne,
  definedResources,
  discoverKindOf,
  type Manifest,
  type ManifestObject,
  qualifiedKind,
  type ResourceInfo,
  serves,
  type Target,
  targetName,
  targetOf,
  valuesAt,
} from '@berth/client';
import { discover } from '@berth/client/basics';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure, ServerUnreachable } from '../client/api-client.ts';
import { type LoadedManifests, loadManifests, type ManifestChoice } from '../client/manifest-files.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** How long a server may take to use a changed schema. A rejection after that time is final. */
const schemaDelayMs = 1_000;
/** How long one run waits for the webhooks that it installs. Their errors are final after that time. */
const webhookWaitMs = 120_000;
const webhookRetryMs = 1_000;

/** The manifest sources and the namespace for their objects. */
export interface ManifestRun extends ManifestChoice {
  readonly namespace?: string;
}

/**
 * Runs `work` on every object in the files, in order, and returns the exit code. A failure is reported with its
 * position in the file and does not stop the others; only an unreachable server does. `work` returns a one-word
 * outcome, and the outcomes are counted in a summary line if there was more than one item.
 */
export async function runManifests(
  client: ApiClient,
  terminal: Terminal,
  run: ManifestRun,
  work: (manifest: Manifest, target: Target) => Promise<string>,
): Promise<number> {
  const loaded = await loadManifests(run, (message) => terminal.error(`Warning: ${message}`));
  return runLoadedManifests(client, terminal, loaded, run, work);
}

export async function runLoadedManifests(
  client: ApiClient,
  terminal: Terminal,
  { errors, manifests }: LoadedManifests,
  run: Pick<ManifestRun, 'namespace'>,
  work: (manifest: Manifest, target: Target) => Promise<string>,
): Promise<number> {
  for (const failure of errors) terminal.error(failure);
  const known = [...(await discover(client))];
  const counts = new Map<string, number>();
  const count = (word: string, more = 1): unknown => counts.set(word, (counts.get(word) ?? 0) + more);
  for (const [index, manifest] of manifests.entries()) {
    try {
      const target = targetOf(known, manifest.object, { asked: run.namespace, usual: client.namespace });
      count(await work(manifest, target));
      known.push(...definedResources([manifest]));
    } catch (error) {
      for (const line of errorLines(manifest, error)) terminal.error(line);
      count('failed');
      if (!(error instanceof ServerUnreachable)) continue;
      if (index + 1 < manifests.length) count('not tried', manifests.length - index - 1);
      break;
    }
  }
  if (errors.length > 0) count(errors.length === 1 ? 'file not read' : 'files not read', errors.length);
  const parts = [...counts].map(([word, number]) => `${number} ${word}`);
  const objects = manifests.length === 1 ? '1 object' : `${manifests.length} objects`;
  if (manifests.length + errors.length > 1) terminal.error(`${objects}: ${parts.join(', ')}`);
  return errors.length > 0 || counts.has('failed') ? 1 : 0;
}

/**
 * Returns a function like `applyOne` for the objects of one run, which may need the namespaces and definitions before
 * them. A dry run stores none of those, so the server cannot validate such an object.
 */
export function runApplier(
  command: ApplyCommand,
  world: World,
): (object: ManifestObject, target: Target) => Promise<Applied> {
  const { client, options, terminal } = command;
  const newNamespaces = new Set<string | undefined>();
  const changedKinds: ResourceInfo[] = [];
  const discoveries = new Map<ResourceInfo, Promise<unknown>>();
  const write = webhookAwareApplier(command, world);
  return async (object, target) => {
    const { namespace, resource } = target;
    // Only a resource that comes from discovery has verbs.
    const isNewKind = resource.verbs === undefined;
    const unvalidated = (reason: string): Promise<Applied> => {
      terminal.error(`Warning: ${targetName(target)} was not validated, because ${reason}`);
      return applyOne({ ...command, options: { dryRun: 'client' } }, world, object, target);
    };
    if (options.dryRun === true && (isNewKind || newNamespaces.has(namespace)))
      return await unvalidated(`its ${isNewKind ? 'definition' : 'namespace'} does not exist yet`);
    if (options.dryRun === false && isNewKind) {
      discoveries.set(resource, discoveries.get(resource) ?? discoverKindOf(client, object, world.timers));
      await discoveries.get(resource);
    }
    const applied = await write(object, target).catch(async (error: unknown) => {
      if (!(error instanceof ApiFailure && [400, 422].includes(error.code) && serves(changedKinds, object)))
        throw error;
      if (options.dryRun)
        return await unvalidated(`its definition changes, and the present one rejects it: ${error.message}`);
      await world.timers.sleep(schemaDelayMs);
      return await write(object, target);
    });
    if (applied.outcome === 'configured') changedKinds.push(...definedResources([{ object }]));
    if (applied.outcome === 'created' && qualifiedKind(object) === 'Namespace') newNamespaces.add(target.name);
    return applied;
  };
}

/** An operator's webhooks are registered before its pods are ready, and until then they fail its custom resources. */
function webhookAwareApplier(command: ApplyCommand, world: World): ReturnType<typeof runApplier> {
  const ownFailures: string[] = [];
  let waitedMs = 0;
  return async (object, target) => {
    for (;;) {
      const startMs = world.clock.monotonicMs();
      try {
        const applied = await applyOne(command, world, object, target);
        if (command.options.dryRun === false) ownFailures.push(...webhookFailuresOf(object));
        return applied;
      } catch (error) {
        const isOwn = error instanceof ApiFailure && ownFailures.some((text) => error.message.includes(text));
        if (!isOwn || waitedMs >= webhookWaitMs) throw error;
        if (waitedMs === 0) command.terminal.error(`${targetName(target)} waits for a webhook of these files to start`);
        await world.timers.sleep(webhookRetryMs);
        waitedMs += world.clock.monotonicMs() - startMs;
      }
    }
  };
}

/** The server's words for a failed call of each webhook that the object registers. A denial has other words. */
function webhookFailuresOf(object: ManifestObject): readonly string[] {
  if (object.kind === 'CustomResourceDefinition') return [`conversion webhook for ${object.metadata.name} failed`];
  return valuesAt(object, 'webhooks.name').map((name) => `failed calling webhook "${name}"`);
}

/** Formats an error together with the file positions of the fields that it refers to. */
function errorLines(manifest: Manifest, error: unknown): readonly string[] {
  if (error instanceof ServerUnreachable) return [`berth: ${error.message}`];
  if (!(error instanceof ApiFailure)) return [`${manifest.locate('')}: ${(error as Error).message}`];
  const unknownFields = [...error.message.matchAll(/unknown field "([^"]+)"/g)].map(([, field]) => field);
  const fields = [...error.causes.map(({ field }) => field), ...unknownFields];
  const places = [...new Set(fields)].flatMap((field) =>
    field === undefined || field === '' ? [] : [`  ${manifest.locate(field)}: ${field}`],
  );
  return [`${manifest.source}: ${error.line}`, ...places];
}
