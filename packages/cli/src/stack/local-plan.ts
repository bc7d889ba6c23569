import { networkInterfaces } from 'node:os';
import type { ImageNode } from '@berth/api';
import type { Stack } from '@berth/compose';
import {
  type DeployingProgram,
  hasNamespace,
  newStackOf,
  type PlanOptions,
  planStack,
  type ReadStack,
  type ReviewedPlan,
  type ReviewRequest,
  reviewNewStack,
  reviewPlan,
  type StackPlan,
} from '@berth/stack';
import { localImage } from '../image/local-images.ts';
import { isForbidden, NamespaceImages } from '../image/node-images.ts';
import { terminalSteps } from '../terminal/steps.ts';
import { ownLogins } from './docker-logins.ts';
import { type BuildFlags, chooseImages } from './image-choice.ts';
import type { StackContext } from './stack-context.ts';

/** The nodes of the cluster; undefined if the user may not list them. */
export async function knownNodes({
  client,
  namespace,
}: Pick<StackContext, 'client' | 'namespace'>): Promise<readonly ImageNode[] | undefined> {
  try {
    return await new NamespaceImages(client, namespace).nodes();
  } catch (error) {
    if (isForbidden(error)) return undefined;
    throw error;
  }
}

/** Whether all nodes are on this machine. Nodes that are cordoned or not ready count: they may come back. */
export function areLocal(nodes: readonly ImageNode[] | undefined): boolean {
  const own = new Set(Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map(({ address }) => address)));
  return nodes?.every(({ address }) => address === '' || own.has(address)) === true;
}

/** Plans a deploy with the engine and the registry credentials of this machine. It neither builds nor sends images. */
export async function planLocally(
  context: StackContext,
  read: ReadStack,
  options: Omit<PlanOptions, 'program'> & BuildFlags,
): Promise<StackPlan | undefined> {
  const request = { ...options, program: localProgram(context, options.nodes) };
  const needed = read.builds.filter(({ isOptional }) => !isOptional);
  const { existing, local, obstacles } = await chooseImages(context, { ...read, builds: needed }, request);
  const plan = await planStack(context, read, { built: local, existing, ...request });
  return plan && { ...plan, obstacles: [...obstacles, ...plan.obstacles] };
}

interface LocalReview extends ReviewedPlan {
  /** Undefined if the namespace does not exist yet. */
  readonly plan?: StackPlan;
  readonly stack: Stack;
}

/** Plans and reviews a deploy without a build, a pull or any write. Undefined after errors in the files. */
export async function reviewLocally(
  context: StackContext,
  read: ReadStack,
  options: Partial<PlanOptions> & BuildFlags & ReviewRequest,
): Promise<LocalReview | undefined> {
  if (!(await hasNamespace(context))) {
    const stack = newStackOf(read);
    const facts = {
      stack: context.stack,
      namespace: context.namespace,
      ...(await options.factsFor?.([], stack.shared)),
    };
    return { ...reviewNewStack(stack, facts), stack, checked: undefined };
  }
  const plan = await planLocally(context, read, {
    nodes: (await knownNodes(context)) ?? [],
    registryAuth: true,
    ...options,
  });
  return plan && { ...(await reviewPlan(context, plan, options)), plan, stack: plan };
}

export function localProgram(context: StackContext, nodes: readonly ImageNode[]): DeployingProgram {
  const { client, namespace, terminal, world } = context;
  const images = new NamespaceImages(client, namespace);
  return {
    async inspectImage(node, inspection, timeoutMs) {
      if (timeoutMs === undefined) return await images.inspect(node, inspection);
      const late = new AbortController();
      using _limit = world.timers.after(timeoutMs, () => late.abort());
      return await terminalSteps(terminal, world.clock).run(`pull ${inspection.name} on ${node}`, () =>
        images.inspect(node, inspection, late.signal).catch((cause: unknown) => {
          if (!late.signal.aborted) throw cause;
          throw new Error(`the pull took longer than --timeout (${timeoutMs / 1_000} s)`, { cause });
        }),
      );
    },
    logins: (registries) => ownLogins(context, registries),
    ...(areLocal(nodes) && { localImage }),
  };
}
