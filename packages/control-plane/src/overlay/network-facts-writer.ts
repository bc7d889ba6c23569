import { resources } from '@berth/api';
import { checkedNetworkFacts, networkFactsAnnotation, overlaySection } from '@berth/api/overlay';
import type { ObjectCache, Registry } from '@berth/registry';
import { KeyedWorkStatus, onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';

const checkIntervalMs = 2000;

export interface NetworkFactsWriterOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'modify'>;
  readonly reports: NodeReports;
  /** Only the server with a node's session writes, because the others may have an older report. */
  readonly isConnected: (nodeName: string) => boolean;
  readonly world: World;
  readonly log: Logger;
}

/** Stores what agents report about their networks in their Nodes, so that the keys of a stopped agent stay known. */
export function writeNetworkFacts(options: NetworkFactsWriterOptions): Disposable {
  const { cache, registry, reports, isConnected, world, log } = options;
  const stack = new DisposableStack();
  const status = stack.use(new KeyedWorkStatus('nodeReports', { world, log }));
  const writing = new Set<string>();
  const texts = new WeakMap<object, string | undefined>();
  const write = (name: string): void => {
    const report = reports.get(overlaySection, name)?.report;
    const node = cache.of(resources.nodes).get(name);
    if (report === undefined || node === undefined || writing.has(name) || !isConnected(name)) return;
    if (!texts.has(report)) texts.set(report, JSON.stringify(checkedNetworkFacts(report)));
    const text = texts.get(report);
    if (text === undefined || node.metadata.annotations?.[networkFactsAnnotation] === text) return;
    const context = {
      requester: { user: `system:node:${name}`, groups: [groups.nodes, groups.authenticated] },
      cause: `node:${name}`,
    };
    const annotate = <T extends typeof node>({ metadata, ...rest }: T) => ({
      ...rest,
      metadata: { ...metadata, annotations: { ...metadata.annotations, [networkFactsAnnotation]: text } },
    });
    writing.add(name);
    void registry
      .modify(resources.nodes, { name }, 'object', annotate, context)
      .then(
        () => status.succeeded(name),
        (error: unknown) => status.failed(name, error),
      )
      .finally(() => writing.delete(name));
  };
  stack.use(reports.onChange(overlaySection, write));
  stack.use(
    onSharedTick(world.timers, checkIntervalMs, () => {
      reports.all(overlaySection).keys().forEach(write);
      // A write that is still needed has just been started again.
      status.keepOnly((name) => writing.has(name));
    }),
  );
  return stack;
}
