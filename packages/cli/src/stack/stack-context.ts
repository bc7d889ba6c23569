import type { IsLiteral } from '@berth/api';
import { type DeployContext, type SharingClient, stackNamespace } from '@berth/stack';
import type { World } from '@berth/world';
import { type ApiClient, ServerUnreachable } from '../client/api-client.ts';
import { ProvisionalClient } from '../client/provisional-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { DockerVolume } from '../volume/docker-volumes.ts';
import type { WebClient } from './web-client.ts';

/** A stack's name and namespace, and the dependencies of its commands. */
export interface StackContext extends DeployContext {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
  /** The namespace is that of a copy of the stack. */
  readonly isCopy?: boolean;
  /** See `sharing`. */
  readonly sharedClient?: ApiClient & SharingClient;
  /** Without it, host names are listed but not requested. */
  readonly web?: WebClient;
  /** What the files of a deploy say about the values to mask. */
  readonly checkout?: { readonly secrets: readonly string[]; readonly isLiteral?: IsLiteral | undefined };
  /** Without it, a deploy offers no imports. */
  readonly dockerVolumes?: () => Promise<readonly DockerVolume[] | undefined>;
}

/**
 * The namespace of a stack: the given one, or else the stack name. A user without access to that namespace gets the one
 * of the current context. As the first request of a command, it reports an unreachable cluster without retries.
 */
export async function namespaceOf(client: ApiClient, stack: string, named: string | undefined): Promise<string> {
  if (named !== undefined) return named;
  return await stackNamespace(client, stack, {
    isFatal: (error) => error instanceof ServerUnreachable,
    ownNamespace() {
      const { stacks } = client.access;
      // The namespace of such a user belongs to another stack.
      if (stacks !== undefined)
        throw new Error(`BERTH_ACCESS gives no access to the stack ${stack}; it was issued for ${stacks.join(', ')}`);
      return client.namespace;
    },
  });
}

/**
 * Starts the work in the likely namespace while the real one is being found, which saves a round trip. If that is another
 * one, the work starts again. So it must print, ask and consume nothing before its first response.
 */
export async function inFoundNamespace<T>(
  likely: StackContext,
  finding: Promise<string>,
  work: (context: StackContext) => Promise<T>,
): Promise<T> {
  const confirmed = Promise.withResolvers<void>();
  const early = work({ ...likely, client: new ProvisionalClient(likely.client, confirmed.promise) });
  early.catch(() => undefined);
  const namespace = await finding;
  if (namespace !== likely.namespace) return await work({ ...likely, namespace });
  confirmed.resolve();
  return await early;
}

export { stackCommandLine } from '@berth/stack';
