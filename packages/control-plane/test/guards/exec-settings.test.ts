import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { execSettingsOf } from '../../src/rest/connections/exec-settings.ts';

const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' };
const pod = (own: object = {}, shared: object = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { labels },
  spec: { securityContext: shared, containers: [{ name: 'other' }, { name: 'web', securityContext: own }] },
});

test.each([{ runAsNonRoot: true }, { runAsUser: 5 }, { runAsGroup: 5 }])(
  '%j fixes the user of a command',
  (context) => {
    for (const each of [pod(context), pod({}, context)]) {
      expect(() => execSettingsOf({ user: 'root' }, each, 'web')).toThrow('stack run --user');
      expect(execSettingsOf({ env: 'A=1' }, each, 'web')).toEqual({
        environment: ['A=1'],
        user: '',
        workingDirectory: '',
        isDetached: false,
        listsProcesses: false,
      });
    }
  },
);

test('only the container of a service takes another user', () => {
  const query = { user: 'root', workdir: '/a', detach: 'true', top: 'true' };
  expect(execSettingsOf(query, pod(), 'web')).toEqual({
    environment: [],
    user: 'root',
    workingDirectory: '/a',
    isDetached: true,
    listsProcesses: true,
  });
  expect(() => execSettingsOf(query, pod(), 'debugger')).toThrow('stack run --user');
});

test.each(['env', 'workdir', 'user', 'detach', 'top'])('%s is refused outside a stack', (name) => {
  const plain = { ...pod(), metadata: {} };
  expect(() => execSettingsOf({ [name]: 'true' }, plain, 'web')).toThrow('only to the pods of a stack');
  expect(execSettingsOf({}, plain, 'web')).toBeUndefined();
});
