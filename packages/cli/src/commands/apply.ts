import {
  type ApplyCommand,
  type ApplySet,
  asMember,
  found,
  type Manifest,
  pruneApplySet,
  pruneWaitSeconds,
  type RolloutOutcome,
  recordApplySet,
  type Surplus,
  surplusOf,
  surplusText,
  type Target,
  targetName,
} from '@berth/client';
import type { World } from '@berth/world';
import { applySetOf, checkPruneFlags, loadInput, type PruneFlags } from '../apply/apply-set-input.ts';
import { runApplier, runLoadedManifests } from '../apply/manifest-run.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { AppliedObject } from '../stack/applied-workloads.ts';
import type { RolloutContext } from '../stack/rollout-display.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface ApplyOptions extends PruneFlags, Pick<ApplyCommand['options'], 'dryRun'> {
  readonly wait?: boolean;
  /** In seconds. */
  readonly timeout?: number;
}

const defaultTimeoutSeconds = 600;

/**
 * `berth apply -f FILE`: creates missing objects and updates existing ones with a three-way merge, like kubectl's
 * client-side apply. Prints one line per object. A rejected object does not stop the others, but sets exit code 1.
 * Waiting and pruning each follow only if everything before has succeeded.
 */
export async function apply(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  options: ApplyOptions,
): Promise<number> {
  const { dryRun, timeout: timeoutSeconds = defaultTimeoutSeconds, wait = false } = options;
  checkPruneFlags(options);
  if (options.timeout !== undefined && !wait) throw new Error('--timeout requires --wait');
  const applyObject = runApplier({ client, terminal, options }, world);
  const input = await loadInput(options, (message) => terminal.error(`Warning: ${message}`));
  if (options.prune === true && input.errors.length > 0)
    throw new Error([...input.errors, 'nothing was applied or pruned'].join('\n'));
  const set = await applySetOf(client, options, input.manifests);
  const applied: AppliedObject[] = [];
  const applyManifest = async ({ object }: Manifest, target: Target): Promise<string> => {
    const { after, before, outcome } = await applyObject(set === undefined ? object : asMember(set, object), target);
    applied.push({ target, object: after, before });
    terminal.line(`${targetName(target)} ${outcome}${suffixOf(options)}`);
    return outcome;
  };
  const early = set === undefined ? undefined : await record(client, set, options, input.manifests, applyManifest);
  const manifests = input.manifests.filter((manifest) => manifest !== early);
  let code = await runLoadedManifests(client, terminal, { ...input, manifests }, options, applyManifest);
  if (code === 0 && wait && dryRun === false) {
    const { awaitWorkloads } = await import('../stack/applied-workloads.ts');
    code = await awaitWorkloads({ client, terminal, world }, applied, timeoutSeconds);
  }
  if (set === undefined) return code;
  if (code !== 0) {
    terminal.error('berth: nothing was pruned');
    return code;
  }
  const retrying = client.withRetries(world);
  const rollout = wait || dryRun ? 'succeeded' : await awaitForPruning({ client, terminal, world }, set, applied);
  const unwritten = dryRun ? input.manifests.map(({ object }) => object) : [];
  const onDone = (surplus: Surplus): void => terminal.line(`${surplusText(surplus)}${suffixOf(options)}`);
  if (dryRun === 'client') for (const surplus of await surplusOf(retrying, set, { unwritten })) onDone(surplus);
  else await pruneApplySet(retrying, set, { dryRun, onDone, rollout, unwritten });
  return 0;
}

/** Writes the parent of the set. If the input creates the parent's namespace, applies and returns that manifest first. */
async function record(
  client: ApiClient,
  set: ApplySet,
  { dryRun }: ApplyOptions,
  manifests: readonly Manifest[],
  applyManifest: (manifest: Manifest, target: Target) => Promise<unknown>,
): Promise<Manifest | undefined> {
  const { namespace } = set.parent;
  const target = set.members.find(({ name, resource }) => resource.kind === 'Namespace' && name === namespace);
  const manifest = manifests.find(({ object }) => object.kind === 'Namespace' && object.metadata.name === namespace);
  const isNew = target !== undefined && (await found(client, `/api/v1/namespaces/${namespace}`)) === undefined;
  if (isNew && manifest !== undefined) await applyManifest(manifest, target);
  if (dryRun === false || (dryRun === true && !isNew)) await recordApplySet(client, set, { dryRun });
  return isNew ? manifest : undefined;
}

/** Without `--wait`, the rollout decides only what is pruned, and not the exit code. */
async function awaitForPruning(
  context: RolloutContext,
  set: ApplySet,
  applied: readonly AppliedObject[],
): Promise<RolloutOutcome> {
  const surplus = await surplusOf(context.client, set, { rollout: 'unknown' });
  if (!surplus.some(({ action }) => action === 'postpone')) return 'unknown';
  const { awaitWorkloads } = await import('../stack/applied-workloads.ts');
  const code = await awaitWorkloads(context, applied, pruneWaitSeconds).catch((error: Error) =>
    context.terminal.error(`Warning: ${error.message}`),
  );
  return code === 0 ? 'succeeded' : 'failed';
}

function suffixOf({ dryRun }: ApplyOptions): string {
  return dryRun === 'client' ? ' (dry run)' : dryRun ? ' (server dry run)' : '';
}
