import { expect, test } from 'vitest';
import { podProblem } from '../src/cluster/pod-problem.ts';

const lost = '1 node(s) had untolerated taint {node.kubernetes.io/unreachable: }';
const elsewhere = '2 node(s) had volume node affinity conflict: claim "data" is stored on node node-1';

test.each([
  [`${lost}, ${elsewhere}`, 'waits for node node-1, which has its data and is not ready'],
  [`1 Insufficient cpu, ${lost}, ${elsewhere}`, undefined],
  [lost, undefined],
])('the note of a replica that is unplaced because %s', (reasons, note) => {
  const message = `0/3 nodes are available: ${reasons}. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling.`;
  const pod = { metadata: {}, spec: {}, status: { conditions: [{ type: 'PodScheduled', status: 'False', message }] } };
  expect(podProblem(pod as never)?.note).toBe(note ?? message);
});
