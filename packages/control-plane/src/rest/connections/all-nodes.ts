import { isNodeReady, type Node, resources, type Stored } from '@berth/api';
import { messageOf } from '@berth/world';
import { refusingOutbound } from '../../http/outbound-port.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

const concurrentNodes = 16;
/** The nodes that were not asked within this time are reported as unreachable. */
const listMsMax = 20_000;

/** Calls `ask` for each node, and returns those for which it has failed, by name. */
export async function askAllNodes(
  { cache, outbound, world: { clock } }: HandlerDependencies,
  ask: (node: Stored<Node>) => Promise<void>,
): Promise<readonly { readonly node: string; readonly reason: string }[]> {
  // A simulated cluster runs no containers.
  const nodes = outbound === refusingOutbound ? [] : cache.of(resources.nodes).list();
  // The nodes of a lost zone must not use up the time of the others.
  const waiting = nodes.toSorted((a, b) => Number(isNodeReady(b)) - Number(isNodeReady(a))).values();
  const endMs = clock.monotonicMs() + listMsMax;
  const unreachable: { node: string; reason: string }[] = [];
  const work = async (): Promise<void> => {
    for (const node of waiting) {
      try {
        if (clock.monotonicMs() > endMs) throw new Error('it was not asked, because other nodes took too long');
        await ask(node);
      } catch (error) {
        unreachable.push({ node: node.metadata.name, reason: messageOf(error) });
      }
    }
  };
  await Promise.all(Array.from({ length: concurrentNodes }, work));
  return unreachable.sort((a, b) => a.node.localeCompare(b.node));
}
