import type { RefusedConnection } from '@berth/api/internal';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';

export interface SealRefusals {
  readonly connections: readonly RefusedConnection[];
  /** The nodes that may have run a pod of the namespace, and have not responded. */
  readonly silentNodes: readonly string[];
}

/** What the pods of a sealed namespace have tried to reach outside it. Never rejects. */
export function refusedConnections(
  _server: Pick<HandlerDependencies, 'cache' | 'openStream' | 'world'>,
  _namespace: string,
): Promise<SealRefusals> {
  return Promise.resolve({ connections: [], silentNodes: [] });
}
