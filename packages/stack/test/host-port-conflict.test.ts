import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import type { Workload } from '../../compose/src/convert/workloads.ts';
import { serviceState } from '../src/cluster/service-state.ts';

const taken = "node(s) didn't have free ports for the requested pod ports";

test.each([
  ['replicated', 'start-first', 1, `1 ${taken}, 1 node(s) didn't match Pod's node affinity/selector`, 'failed'],
  ['global', 'start-first', 1, `1 ${taken}`, 'failed'],
  ['global', 'stop-first', 1, `1 ${taken}`, 'progressing'],
  ['replicated', 'start-first', 0, `1 ${taken}`, 'progressing'],
  ['replicated', 'start-first', 1, `2 ${taken}`, 'progressing'],
  ['replicated', 'start-first', 1, `1 ${taken}, 1 Insufficient cpu`, 'progressing'],
])('a %s %s update with %i old pods and "%s" is %s', (mode, order, old, message, phase) => {
  const { stack } = convert(`services: {web: {image: a, deploy: {mode: ${mode}, update_config: {order: ${order}}}}}`);
  const status = { replicas: 2, availableReplicas: old, desiredNumberScheduled: 1, numberAvailable: old };
  const pod = { metadata: {}, status: { conditions: [{ type: 'PodScheduled', status: 'False', message }] } };
  expect(serviceState({ ...stack.services[0]?.workload, status } as Workload, [pod as object as Pod]).phase).toBe(
    phase,
  );
});
