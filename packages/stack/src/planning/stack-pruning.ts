import { type ApiObject, kindOfName, kinds } from '@berth/api';
import { volumeNameAnnotation } from '@berth/api/stack';
import { found, planPruning, prune, type RolloutOutcome, type Surplus, surplusText } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { objectName, type Stack, serviceLabel, stackLabel } from '@berth/compose';
import { contentKey, isVersion } from '../cluster/content-versions.ts';
import { type DeployContext, printDetail } from '../cluster/deploy-context.ts';
import { nameOf, resourceOf, type StackObject, targetOfObject } from '../cluster/stack-objects.ts';
import { storedReleases } from '../records/release-records.ts';
import { objectsIn, type StackPlan } from './stack-plan.ts';

const pollIntervalMs = 100;

/** The members that the file no longer has. External objects and the services that are not deployed are not among them. */
export function surplusObjects(
  context: Pick<DeployContext, 'namespace'>,
  stack: Stack,
  members: readonly StackObject[],
): readonly StackObject[] {
  const wanted = new Set(objectsIn(stack).map((object) => nameOf(object, context)));
  return members.filter((object) => {
    const { labels, name } = object.metadata;
    if (stack.selected?.has(labels?.[serviceLabel] ?? '') === false && !isVersion(object)) return false;
    const isExternal = stack.external.some((each) => each.kind === object.kind && each.name === name);
    return !wanted.has(nameOf(object, context)) && !isExternal && !stack.inactive.has(labels?.[serviceLabel] ?? '');
  });
}

/** The config and secret versions of the recorded releases are no candidates. */
export async function planRemoval(
  context: DeployContext,
  objects: readonly StackObject[],
  rollout: RolloutOutcome,
  unwritten?: readonly ApiObject[],
): Promise<readonly Surplus[]> {
  const { client, namespace } = context;
  const kept = objects.some(isVersion) ? (await storedReleases(context)).flatMap(({ versions }) => versions) : [];
  const candidates = objects
    .filter((object) => !kept.includes(contentKey(object)))
    .map((object) => ({ object, target: targetOfObject(object, namespace) }));
  return await planPruning(client, { known: kinds.map(resourceOf), candidates, rollout, unwritten });
}

/** What a successful deploy would report as deleted or kept. */
export async function stackSurplus(context: DeployContext, plan: StackPlan): Promise<readonly Surplus[]> {
  const surplus = await planRemoval(context, surplusObjects(context, plan, plan.members), 'succeeded', objectsIn(plan));
  return surplus.filter(({ object }) => !isVersion(object));
}

export function pruneStack({ client, terminal, world }: DeployContext, surplus: readonly Surplus[]): Promise<void> {
  return prune(client, surplus, {
    dryRun: false,
    pause: () => world.timers.sleep(pollIntervalMs),
    onDone(each) {
      if (isVersion(each.object)) return;
      const text = surplusText(each, 'deleted: it is no longer in the file');
      if (each.action === 'prune') printDetail({ terminal }, text);
      else terminal.line(text);
    },
  });
}

/**
 * Removes the stack label from objects that the stack created and the file now marks as external, so that `rm` keeps
 * them. Returns these objects as they are now.
 */
export async function releaseExternal(
  context: DeployContext,
  { external, members = [] }: Stack & Partial<Pick<StackPlan, 'members'>>,
): Promise<readonly StackObject[]> {
  const { client, namespace, stack, terminal } = context;
  const released: StackObject[] = [];
  for (const { dockerName, kind, name } of external) {
    const known = kindOfName(kind);
    if (known === undefined) continue;
    const path = pathOf(resourceOf(known), namespace, name);
    const object = await found<StackObject>(client, path);
    if (object?.metadata.labels?.[stackLabel] !== stack) {
      // An interrupted attempt has released it.
      if (object && members.some(({ metadata }) => metadata.uid === object.metadata.uid)) released.push(object);
      continue;
    }
    // Without the label, nothing else would show to which stack's volume a claim of 0.3.0 belongs.
    const needsName = dockerName !== undefined && objectName(dockerName) !== name;
    const annotations = needsName ? { [volumeNameAnnotation]: dockerName } : {};
    const body = { metadata: { labels: { [stackLabel]: null }, annotations } };
    released.push(await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body }));
    terminal.line(`${nameOf(object, context)} is external now: the stack will not change or delete it`);
  }
  return released;
}
