import { type RolledOutWorkload, serviceState } from '@berth/stack';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import type { ApiClient, ApiRequest } from '../src/client/api-client.ts';
import { followRollouts } from '../src/stack/rollout.ts';
import { recordingTerminal } from './cluster-fixture.ts';

function workloadWith(kind: string, type: string, message: string): RolledOutWorkload {
  const status = { conditions: [{ type, status: 'True', message }] };
  return { kind, metadata: { namespace: 'shop', uid: 'a' }, spec: {}, status } as unknown as RolledOutWorkload;
}

test('the progress says why pods are rejected', () => {
  expect(serviceState(workloadWith('Deployment', 'ReplicaFailure', 'exceeded quota: q'), []).note).toContain(
    'quota: q',
  );
});

test('a failed Job whose pod is deleted shows the output of its last run', async () => {
  const workload = workloadWith('Job', 'Failed', 'backoff limit');
  const client = {
    json: async () => ({ items: ['1', '2'].map((id) => ({ id, pod: 'm' })), omitted: 0, unreachable: [] }),
    text: async ({ query }: ApiRequest) => `run ${query?.['run']}\n`,
  } as unknown as ApiClient;
  const context = { client, terminal: recordingTerminal(), world: realWorld };
  const read = async () => () => ({ workload, pods: [], allPods: [] });
  const { failures } = await followRollouts(context, [{ name: 'm', waitsFor: [], workload }], { timeoutMs: 0, read });
  expect(failures).toEqual([{ service: 'm', logTail: ['run 2'] }]);
});
