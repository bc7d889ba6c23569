import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { containerFor, podOf } from '../src/client/pod-choice.ts';
import type { Terminal } from '../src/terminal/terminal.ts';

test.each([
  { containers: ['web'], messages: [], chosen: 'web' },
  { containers: ['web', 'proxy'], messages: ['Defaulted container "web" out of: web, proxy'], chosen: 'web' },
  {
    containers: ['proxy', 'web'],
    preferred: 'web',
    messages: ['Defaulted container "web" out of: proxy, web'],
    chosen: 'web',
  },
])('a command in a pod of $containers that prefers $preferred runs in $chosen', async (given) => {
  const annotations =
    given.preferred === undefined ? {} : { 'kubectl.kubernetes.io/default-container': given.preferred };
  const pod = {
    metadata: { annotations },
    spec: { containers: given.containers.map((name) => ({ name })) },
  } as unknown as Pod;
  const client = { json: async () => pod } as unknown as ApiClient;
  const messages: string[] = [];
  const terminal = { error: (line: string) => messages.push(line) } as unknown as Terminal;
  expect(await containerFor(client, terminal, 'default', 'box')).toBe(given.chosen);
  expect(messages).toEqual(given.messages);
});

test('a workload resolves to its first running pod, or else its first pod', async () => {
  const deployments = {
    resource: 'deployments',
    singularResource: 'deployment',
    responseKind: { kind: 'Deployment' },
    scope: 'Namespaced',
  };
  const phases = ['Pending', 'Running', 'Running'];
  const answers: Readonly<Record<string, () => unknown>> = {
    '/api': () => ({ items: [] }),
    '/apis': () => ({
      items: [{ metadata: { name: 'apps' }, versions: [{ version: 'v1', resources: [deployments] }] }],
    }),
    '/apis/apps/v1/namespaces/default/deployments/web': () => ({ spec: { selector: { matchLabels: { app: 'web' } } } }),
    '/api/v1/namespaces/default/pods': () => ({
      items: phases.map((phase, at) => ({ metadata: { name: `web-${at}` }, status: { phase } })),
    }),
  };
  const client = { json: async ({ path }: { readonly path: string }) => answers[path]?.() } as unknown as ApiClient;
  const terminal = { error: () => undefined } as unknown as Terminal;
  expect(await podOf(client, terminal, 'default', 'deployment/web')).toBe('web-1');
  phases.fill('Pending');
  expect(await podOf(client, terminal, 'default', 'deployment/web')).toBe('web-0');
});

test.each<[object, string]>([
  [{ app: 'web', tier: 'front' }, 'app=web,tier=front'],
  [{ matchLabels: { app: 'web' }, matchExpressions: [{ key: 'a', operator: 'Exists' }] }, 'app=web,a'],
  [{ matchExpressions: [{ key: 'a', operator: 'DoesNotExist' }] }, '!a'],
  [{ matchExpressions: [{ key: 'a', operator: 'In', values: ['1', '2'] }] }, 'a in (1,2)'],
  [{ matchExpressions: [{ key: 'a', operator: 'NotIn', values: ['1'] }] }, 'a notin (1)'],
])('the selector %j selects the pods with %s', async (selector, wanted) => {
  const resources = [
    { resource: 'owners', singularResource: 'owner', responseKind: { kind: 'Owner' }, scope: 'Namespaced' },
  ];
  const answers: Readonly<Record<string, unknown>> = {
    '/api': { items: [] },
    '/apis': { items: [{ metadata: { name: 'apps' }, versions: [{ version: 'v1', resources }] }] },
    '/apis/apps/v1/namespaces/default/owners/web': { spec: { selector } },
  };
  // The only pod is named after the selector in the request.
  const json = async ({
    path,
    query,
  }: {
    readonly path: string;
    readonly query?: { readonly labelSelector: string };
  }) => answers[path] ?? { items: [{ metadata: { name: query?.labelSelector } }] };
  expect(await podOf({ json } as unknown as ApiClient, {} as Terminal, 'default', 'owner/web')).toBe(wanted);
});
