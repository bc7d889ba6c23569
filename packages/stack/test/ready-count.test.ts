import { expect, test } from 'vitest';
import { serviceState } from '../src/cluster/service-state.ts';

test.each([
  ['Deployment', { replicas: 3, updatedReplicas: 1, availableReplicas: 2 }],
  ['DaemonSet', { desiredNumberScheduled: 2, updatedNumberScheduled: 1, numberAvailable: 2 }],
])('the old pods of a %s do not count as ready', (kind, status) => {
  const noteWith = (ready: string) => {
    const pod = { metadata: {}, spec: { containers: [] }, status: { conditions: [{ type: 'Ready', status: ready }] } };
    return serviceState({ kind, metadata: {}, spec: { replicas: 2 }, status } as never, [pod as never]).note;
  };
  expect(['False', 'True'].map(noteWith)).toEqual(['0/2 ready', '1/2 ready']);
});
