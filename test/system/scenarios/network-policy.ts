import type { Pod } from '@berth/api';
import { expect } from 'vitest';
import type { Kubectl } from '../support/kubectl.ts';
import { singlePod } from '../support/manifests.ts';
import { untilReady } from '../support/pod-status.ts';
import { exitingOnSigterm } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const withinMs = 60_000;

/** The timeout option of BusyBox's wget crashes in Debian's build. */
const connect = (host: string, port: number): string =>
  `busybox nc -w 1 ${host} ${port} </dev/null 2>&1 && echo connected`;

function policy(name: string, spec: object): object {
  const metadata = { name };
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata,
    spec: { podSelector: { matchLabels: { app: name } }, ...spec },
  };
}

/**
 * Creates the pods `db`, which only `client` may reach, `client`, and `jailed`, which may reach nothing, and checks
 * their connections across two nodes. The pods and policies remain.
 */
export async function expectPoliciesEnforced(kubectl: Kubectl, namespace: string): Promise<void> {
  const [first = '', second = ''] = (
    await kubectl.run('get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}')
  ).split(' ');
  const ready = async (app: string): Promise<Pod | undefined> =>
    (await untilReady(kubectl, namespace, { app, count: 1, withinMs }))[0];
  const server = {
    ports: [{ name: 'http', containerPort: 8080 }],
    readinessProbe: { httpGet: { path: '/healthz', port: 'http' }, periodSeconds: 1 },
  };
  await kubectl.apply(singlePod('client', server, { nodeName: second }));
  const client = await ready('client');
  const firstRequest = `${connect(client?.status?.podIP ?? '', 8080)}; sleep 3600 & wait`;
  await kubectl.apply(
    policy('db', {
      ingress: [{ from: [{ podSelector: { matchLabels: { app: 'client' } } }], ports: [{ port: 'http' }] }],
    }),
    policy('jailed', { policyTypes: ['Egress'] }),
    singlePod('jailed', { command: exitingOnSigterm(firstRequest) }, { nodeName: first }),
    singlePod('db', server, { nodeName: first }),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'db' },
      spec: { selector: { app: 'db' }, ports: [{ port: 80, targetPort: 'http' }] },
    },
  );
  // The readiness probe of an isolated pod succeeds.
  await Promise.all([ready('db'), ready('jailed')]);
  const firstOutput = await until({
    what: 'jailed has made its first request',
    withinMs,
    poll: () => kubectl.run('logs', 'jailed'),
    condition: (log) => log !== '',
  });
  expect(firstOutput).toContain('timed out');
  const request = () => kubectl.attempt(['exec', 'client', '--', 'sh', '-c', connect('db', 80)]);
  await until({
    what: 'client reaches db',
    withinMs,
    poll: request,
    condition: ({ stdout }) => stdout.includes('connected'),
  });
  expect(await kubectl.run('exec', 'jailed', '--', 'nslookup', '-type=a', `db.${namespace}.svc.cluster.local`)).toMatch(
    /Name:\s+db\./,
  );
  await kubectl.run('label', 'pod', 'client', 'app=other', '--overwrite');
  await until({
    what: 'a relabeled client no longer reaches db',
    withinMs,
    poll: request,
    condition: ({ stdout }) => stdout.includes('timed out'),
  });
}
