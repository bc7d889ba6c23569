import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { maskedStatus, outputMask } from '../../src/pod-spec/output-masking.ts';
import { maskingChecker } from '../../src/probe/health-check.ts';

const config = new ConfigStore();
config.put('Secret', {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace: 'shop', name: 'key' },
  data: { key: btoa('of-a-secret') },
});
const mask = outputMask(config);
const output = 'refused: of-a-variable, of-a-secret';

const podWith = (labels: Record<string, string>): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'shop', name: 'web', labels },
  spec: {
    containers: [{ name: 'web', env: [{ name: 'TOKEN', value: 'of-a-variable' }] }],
    volumes: [{ name: 'secrets', projected: { sources: [{ secret: { name: 'key' } }] } }],
  },
});

test.each([
  ["a stack's pod", { 'berth.dev/stack': 'shop' }, 'refused: ***, ***'],
  ['another pod', {}, output],
])('the checks and termination messages of %s are reported', async (_title, labels, message) => {
  const pod = podWith(labels);
  const checker = maskingChecker({ check: async () => ({ ok: false, message: output }) }, mask);
  expect(await checker.check({}, { pod, container: 'web', containerId: '1', address: '' }, 1)).toEqual({
    ok: false,
    message,
  });
  const statusWith = (text: string) => {
    const lastState = { terminated: { exitCode: 1, message: text } };
    return { containerStatuses: [{ name: 'web', image: 'a', imageID: '', ready: false, restartCount: 1, lastState }] };
  };
  expect(maskedStatus(pod, statusWith(output), mask)).toEqual(statusWith(message));
});
