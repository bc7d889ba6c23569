import { type Node, resources, type Stored } from '@berth/api';
import { checkedProxyStatus, proxySection, proxyStatusAnnotation } from '@berth/api/ingress';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import { KeyedWorkStatus, onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';

export interface ProxyStatusWriterOptions {
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly reports: NodeReports;
  /** Only the server with a node's session writes for it. */
  hasSession(nodeName: string): boolean;
  readonly world: World;
  readonly log: Logger;
}

/** Also repairs failed writes, and annotations that a user has changed. */
const resyncMs = 2000;
/** A larger status is not recorded. It holds a few thousand ports and ACME tokens. */
const statusBytesMax = 100_000;

/** Records the status of each node's proxy in its Node, where controllers see it, also after a change of leader. */
export function startProxyStatusWriter(options: ProxyStatusWriterOptions): Disposable {
  const { cache, registry, reports, world, log } = options;
  const stack = new DisposableStack();
  const status = stack.use(new KeyedWorkStatus('nodeReports', { world, log }));
  const writing = new Set<string>();
  /** Undefined if the Node is up to date. */
  const updated = (node: Stored<Node>): Stored<Node> | undefined => {
    const known = reports.get(proxySection, node.metadata.name);
    const text = JSON.stringify(checkedProxyStatus(known?.report.status)) as string | undefined;
    const { [proxyStatusAnnotation]: before, ...others } = node.metadata.annotations ?? {};
    if (known === undefined || text === before || (text ?? '').length > statusBytesMax) return undefined;
    const annotations = text === undefined ? others : { ...others, [proxyStatusAnnotation]: text };
    return { ...node, metadata: { ...node.metadata, annotations } };
  };
  const write = async (name: string): Promise<void> => {
    const node = cache.of(resources.nodes).get(name);
    if (node === undefined || writing.has(name) || !options.hasSession(name) || updated(node) === undefined) return;
    const context: WriteContext = {
      requester: { user: `system:node:${name}`, groups: [groups.nodes, groups.authenticated] },
      cause: `node:${name}`,
    };
    writing.add(name);
    try {
      await registry.modify(resources.nodes, { name }, 'object', updated, context);
      status.succeeded(name);
    } catch (error) {
      status.failed(name, error);
    } finally {
      writing.delete(name);
    }
  };
  stack.use(reports.onChange(proxySection, (name) => void write(name)));
  stack.use(
    onSharedTick(world.timers, resyncMs, () => {
      for (const name of reports.all(proxySection).keys()) void write(name);
      // A write that is still needed has just been started again.
      status.keepOnly((name) => writing.has(name));
    }),
  );
  return stack;
}
