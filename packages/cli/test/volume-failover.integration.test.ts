import {
  localVolumeLocation,
  type Node,
  nodeTasksSection,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Stored,
} from '@berth/api';
import { eventually } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../control-plane/src/join/join-client.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { removeNode } from '../src/commands/node-removal.ts';
import { status as printStatus } from '../src/commands/status.ts';
import { failOver } from '../src/volume/volume-requests.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

const cluster = await openCluster();
const agents = new DisposableStack();
afterAll(() => {
  agents.dispose();
  return cluster[Symbol.asyncDispose]();
});
const { client } = cluster;
/** A user with the role `edit` in the namespace `default`. */
let editor: ApiClient;
const core = '/api/v1/namespaces/default';
const post = <T>(path: string, body: object) => client.json<T>({ method: 'POST', path, body });
const patch = (path: string, body: object) =>
  client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
const placeOf = async (name: string) =>
  localVolumeLocation(await client.json<PersistentVolume>({ path: `/api/v1/persistentvolumes/${name}` }));
const nodeOfPod = async (name: string) => (await client.json<Pod>({ path: `${core}/pods/${name}` })).spec.nodeName;

/** A failover waits until the standby's node has checked its copy. */
function confirmCopies(agent: ScriptedAgent): void {
  for (const { $case, value } of agent.received.splice(0)) {
    if ($case !== 'section') continue;
    const checks = [...value.content.entries].filter(([, task]) => (task as { kind: string }).kind === 'check');
    const json = JSON.stringify(Object.fromEntries(checks.map(([id]) => [id, { state: 'done', result: {} }])));
    agent.send({ $case: 'sectionReport', value: { name: value.name, json } });
  }
}

/** Joins with a new token, as an agent that is started with `--token`. Each node is a zone of its own. */
async function join(name: string): Promise<void> {
  const { token } = await post<{ readonly token: string }>('/berth/v1/tokens', { role: 'agent' });
  const identity = await joinCluster({ url: cluster.server.url, token, name });
  const agent = agents.use(new ScriptedAgent(cluster.gatewayAddress, name, identity));
  const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name };
  const conditions = [{ type: 'Ready', status: 'True' }];
  agent.hello(
    { features: { sections: [nodeTasksSection.name] } },
    { metadata: { labels }, status: { capacity, allocatable: capacity, conditions } },
  );
  agent.keepAlive();
  agents.use(world.timers.every(50, () => confirmCopies(agent)));
  await eventually(() => client.json<Node>({ path: `/api/v1/nodes/${name}` }));
}

function createPod(name: string): Promise<unknown> {
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: name } }];
  return eventually(() =>
    post(`${core}/pods`, { metadata: { name }, spec: { containers: [{ name: 'c', image: 'i' }], volumes } }),
  );
}

/** A node, a claim and its pod, all with this name. The volume has a complete copy on `standbyNode`. */
async function database(name: string, standbyNode = 'standby'): Promise<void> {
  await join(name);
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const { metadata } = await post<Stored<PersistentVolumeClaim>>(`${core}/persistentvolumeclaims`, {
    metadata: { name, annotations: { 'berth.dev/standby-interval': '1h' } },
    spec: { ...common, volumeName: name, resources: { requests: { storage: '1Gi' } } },
  });
  const complete = { directory: 'copy', asOfMs: Date.now(), durationMs: 1, isConsistent: true, generation: '1' };
  const copies = { standby: { nodeName: standbyNode, spare: 'spare', complete } };
  const term = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [name] }] };
  await post('/api/v1/persistentvolumes', {
    metadata: { name, annotations: { 'folder.berth.dev/copies': JSON.stringify(copies) } },
    spec: {
      ...common,
      capacity: { storage: '1Gi' },
      claimRef: { namespace: 'default', name, uid: metadata.uid },
      csi: { driver: 'folder.berth.dev', volumeHandle: 'data', volumeAttributes: { node: name } },
      nodeAffinity: { required: { nodeSelectorTerms: [term] } },
    },
  });
  await createPod(name);
  await eventually(async () => expect(await nodeOfPod(name)).toBe(name));
}

/** Deletes the Node object, and creates the pod again as its controller would. */
async function deleteNode(name: string): Promise<void> {
  await client.json({ method: 'DELETE', path: `/api/v1/nodes/${name}` });
  await createPod(name);
}

/** What `berth status` tells the namespace's user about the claim. */
async function problemsOf(name: string): Promise<string> {
  const terminal = recordingTerminal();
  await printStatus(editor, terminal);
  return terminal
    .take()
    .out.filter((line) => line.includes(`persistentvolumeclaim default/${name}`))
    .join('\n');
}

beforeAll(async () => {
  await post('/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings', {
    metadata: { name: 'edit' },
    roleRef: { kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'default' }],
  });
  const { status } = await eventually(() =>
    post<{ readonly status: { readonly token: string } }>(`${core}/serviceaccounts/default/token`, { spec: {} }),
  );
  const access = { ...loadKubeconfig(cluster.kubeconfig), clientCertificate: undefined, clientKey: undefined };
  editor = agents.use(new ApiClient({ ...access, token: status.token }));
  await Promise.all([join('standby'), join('cordoned')]);
});

test.concurrent('a deleted node that joins again continues with its own directory', async () => {
  await database('rejoined');
  await deleteNode('rejoined');
  await eventually(async () =>
    expect(await problemsOf('rejoined')).toMatch(/Critical .* still on that machine.*berth token create/),
  );
  await join('rejoined');
  await eventually(async () => expect(await nodeOfPod('rejoined')).toBe('rejoined'));
  expect(await placeOf('rejoined')).toEqual({ nodeName: 'rejoined', directory: 'data' });
  await eventually(async () => expect(await problemsOf('rejoined')).toBe(''));
});

test.concurrent('the failover that the status names continues on the copy', async () => {
  await database('deleted');
  await deleteNode('deleted');
  const command = /`berth volume failover (\S+) --from (\S+) -n (\S+)`/;
  await eventually(async () => expect(await problemsOf('deleted')).toMatch(command));
  const [, claim = '', from = '', namespace = ''] = command.exec(await problemsOf('deleted')) ?? [];
  await failOver({ client: editor, terminal: recordingTerminal(), world }, claim, { from, namespace, yes: true });
  expect(await placeOf('deleted')).toEqual({ nodeName: 'standby', directory: 'copy' });
  await eventually(async () => expect(await nodeOfPod('deleted')).toBe('standby'));
});

test.concurrent('the removal of a node fails its volumes over', async () => {
  await database('removed');
  await removeNode(client, recordingTerminal(), world, 'removed', { drain: false, timeout: 60, yes: true });
  await eventually(async () => expect(await placeOf('removed')).toEqual({ nodeName: 'standby', directory: 'copy' }));
});

test.concurrent('--force names the obstacle that the status has reported, and overrides it', async () => {
  await database('forced', 'cordoned');
  await patch('/api/v1/nodes/cordoned', { spec: { unschedulable: true } });
  await deleteNode('forced');
  await eventually(async () =>
    expect(await problemsOf('forced')).toMatch(/Warning .* no failover is possible now: node cordoned is cordoned/),
  );
  const terminal = recordingTerminal();
  const run = (force: boolean) =>
    failOver({ client: editor, terminal, world }, 'forced', { from: 'forced', yes: true, force });
  await expect(run(false)).rejects.toThrow('override it with "berth volume failover --force"');
  await run(true);
  expect(terminal.take().err).toContain('Warning: --force overrides this obstacle: node cordoned is cordoned');
  await patch('/api/v1/nodes/cordoned', { spec: { unschedulable: false } });
  await eventually(async () => expect(await nodeOfPod('forced')).toBe('cordoned'));
});
