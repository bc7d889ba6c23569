import { type ApiObject, kindOfName, type PodTemplateSpec, resources } from '@berth/api';
import { found, pathOf } from '@berth/client';
import { serviceLabel, stackLabel } from '../convert/object-parts.ts';
import type { Stack } from '../convert/stack.ts';
import { contentKey, contentsOf, isContent, isVersion } from './content-versions.ts';
import type { DeployContext } from './deploy-context.ts';
import { managedKinds } from './stack-kinds.ts';
import { nameOf, objectsOf, resourceOf, type StackObject, selectorOf } from './stack-objects.ts';
import { objectsIn } from './stack-plan.ts';

/** Objects of the stack that the file no longer has. Volumes, external objects and the services of other profiles are not among them. */
export async function surplusObjects(context: DeployContext, stack: Stack): Promise<readonly StackObject[]> {
  const wanted = new Set(objectsIn(stack).map((object) => nameOf(object, context)));
  const present = await Promise.all(
    (await managedKinds(context)).map((kind) => objectsOf(context, kind, selectorOf(context.stack))),
  );
  return present.flat().filter((object) => {
    const { labels, name } = object.metadata;
    const isExternal = stack.external.some((each) => each.kind === object.kind && each.name === name);
    return !wanted.has(nameOf(object, context)) && !isExternal && !stack.inactive.has(labels?.[serviceLabel] ?? '');
  });
}

/** What a deploy would delete and report. */
export async function removals(context: DeployContext, stack: Stack): Promise<readonly StackObject[]> {
  const surplus = (await surplusObjects(context, stack)).filter((object) => !isVersion(object));
  return [...surplus.filter((object) => !isContent(object)), ...(await unusedContents(context, surplus))];
}

interface PodSource extends StackObject {
  readonly spec?: PodTemplateSpec['spec'] & { readonly template?: PodTemplateSpec };
  /** Of a ControllerRevision. */
  readonly data?: { readonly spec?: { readonly template?: PodTemplateSpec } };
}

const { controllerRevisions, daemonSets, deployments, jobs, pods, replicaSets } = resources;

/** The ConfigMaps and Secrets among `objects` that no pod needs, and no revision that a rollback could return to. */
export async function unusedContents<T extends ApiObject>(
  context: DeployContext,
  objects: readonly T[],
): Promise<readonly T[]> {
  const contents = objects.filter((object) => isContent(object));
  if (contents.length === 0) return [];
  const kinds = [deployments, daemonSets, jobs, replicaSets, controllerRevisions, pods];
  const sources = await Promise.all(kinds.map((kind) => objectsOf<PodSource>(context, kind)));
  const used = new Set(
    sources.flat().flatMap(({ data, spec }) => contentsOf((data?.spec ?? spec)?.template?.spec ?? spec)),
  );
  return contents.filter((object) => !used.has(contentKey(object)));
}

/**
 * Removes the stack label from objects that the stack created and the file now marks as external, so that `rm` keeps
 * them.
 */
export async function releaseExternal(context: DeployContext, { external }: Stack): Promise<void> {
  const { client, namespace, stack, terminal } = context;
  for (const { kind, name } of external) {
    const known = kindOfName(kind);
    if (known === undefined) continue;
    const path = pathOf(resourceOf(known), namespace, name);
    const object = await found<StackObject>(client, path);
    if (object?.metadata.labels?.[stackLabel] !== stack) continue;
    const body = { metadata: { labels: { [stackLabel]: null } } };
    await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
    terminal.line(`${nameOf(object, context)} is external now: the stack will not change or delete it`);
  }
}
