import type { Kubectl } from './kubectl.ts';
import { until } from './waiting.ts';

/**
 * Waits until all nodes are Ready and returns their last transition times. Two equal results mean that no node was
 * NotReady in between.
 */
export function nodesReadySince(kubectl: Kubectl): Promise<string> {
  const ready = '.status.conditions[?(@.type=="Ready")]';
  const line = `{.metadata.name} {${ready}.status} since {${ready}.lastTransitionTime}{"\\n"}`;
  return until({
    what: 'all nodes are Ready',
    withinMs: 30_000,
    poll: () => kubectl.run('get', 'nodes', '-o', `jsonpath={range .items[*]}${line}{end}`),
    condition: (text) => text !== '' && !/ (?:False|Unknown) since /.test(text),
  });
}
