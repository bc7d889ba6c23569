import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Endpoint, endpointRoot, isInPath } from '../../packages/control-plane/src/endpoints/endpoint.ts';
import { endpoints } from '../../packages/control-plane/src/endpoints/endpoint-table.ts';
import { joinCluster } from '../../packages/control-plane/src/join/join-client.ts';
import {
  accountToken,
  type Call,
  newKey,
  realCluster,
  type ServedCluster,
  simulatedCluster,
} from './served-clusters.ts';

const parts = new AsyncDisposableStack();
let clusters: Readonly<Record<'real' | 'simulated', ServedCluster>>;
beforeAll(async () => {
  clusters = { real: parts.use(await realCluster()), simulated: parts.use(await simulatedCluster({ demo: false })) };
});
afterAll(() => parts.disposeAsync());

const nameOf = ({ method, path }: Endpoint): string => `${method} ${path}`;
const endpointsOf = (kind: keyof typeof clusters) => endpoints.filter(({ onlyOn = kind }) => onlyOn === kind);

/** The endpoints that answer with neither 401 nor 403. The requests name no existing object. */
async function admitting(cluster: ServedCluster, among: readonly Endpoint[], caller: Pick<Call, 'as'>) {
  const { certificateRequest } = await newKey();
  const names: string[] = [];
  for (const endpoint of among) {
    const { method, request } = endpoint;
    const path = endpointRoot + endpoint.path.replaceAll(/\{\w+\}/g, 'x');
    // A renewal checks the kind of the certificate after the body.
    const body = request && { certificateRequest };
    const { status } = await cluster.send({ ...caller, method, path, body });
    if (status !== 401 && status !== 403) names.push(nameOf(endpoint));
  }
  return names;
}

const withCallers = (among: readonly Endpoint[], ...kinds: readonly string[]): readonly string[] =>
  among.filter(({ callers }) => kinds.includes(callers.kind)).map(nameOf);

describe.each(['real', 'simulated'] as const)('a %s cluster', (kind) => {
  const own = endpointsOf(kind);

  test('registers exactly the routes of the table', () => {
    // A route that starts with a wildcard or a parameter would match these paths too.
    const registered = clusters[kind].routes.filter((route) => /^\w+ (?:\/berth|\/?[:*])/.test(route));
    const described = own.map(({ method, path }) => `${method} ${endpointRoot}${path.replaceAll(/\{(\w+)\}/g, ':$1')}`);
    expect(registered.toSorted()).toEqual(described.toSorted());
  });

  test('admits an anonymous caller only where the table says so', async () => {
    expect(await admitting(clusters[kind], own, { as: {} })).toEqual(withCallers(own, 'anyone'));
  });

  test('admits an account without roles only where the table says so', async () => {
    const as = { token: await accountToken(clusters[kind]) };
    expect(await admitting(clusters[kind], own, { as })).toEqual(withCallers(own, 'anyone', 'users'));
  });
});

describe('the callers of a real cluster', () => {
  const own = endpointsOf('real');
  const rbac = 'rbac.authorization.k8s.io';

  async function newUser(name: string, role?: string): Promise<Pick<Call, 'as'>> {
    const { certificateRequest, privateKey } = await newKey();
    const post = (path: string, body: object) => clusters.real.send({ method: 'POST', path, body });
    const { body } = await post('/berth/v1/users', { name, certificateRequest });
    if (role !== undefined)
      await post(`/apis/${rbac}/v1/clusterrolebindings`, {
        metadata: { name },
        roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: role },
        subjects: [{ apiGroup: rbac, kind: 'User', name }],
      });
    return { as: { certificate: String(body['certificate']), privateKey } };
  }

  test('a certificate without roles allows what a token without roles does', async () => {
    expect(await admitting(clusters.real, own, await newUser('jane'))).toEqual(withCallers(own, 'anyone', 'users'));
  });

  test('the role view adds the endpoints that a permission on objects allows', async () => {
    const admitted = await admitting(clusters.real, own, await newUser('viewer', 'view'));
    const reading = own.filter(
      ({ id }) => !['restoreDeletedVolume', 'importVolume', 'exportVolume', 'sealNamespace'].includes(id),
    );
    expect(admitted).toEqual(withCallers(reading, 'anyone', 'users', 'objects'));
  });

  const roleOf = ({ callers }: Endpoint) => (callers.kind === 'path' ? callers.defaultRole : undefined);
  test.each([...new Set(own.flatMap((each) => roleOf(each) ?? []))])('%s adds its endpoints', async (role) => {
    const restricted = own.filter(({ callers }) => callers.kind === 'path');
    const admitted = await admitting(clusters.real, restricted, await newUser(role.replace(':', '-'), role));
    expect(admitted).toEqual(restricted.filter((each) => roleOf(each) === role).map(nameOf));
  });

  test('an administrator is not admitted to the endpoints of machines', async () => {
    const ofMachines = own.filter(({ callers }) => callers.kind === 'machines');
    expect(await admitting(clusters.real, ofMachines, {})).toEqual([]);
  });

  test('a node is admitted to the endpoints of nodes, and to no other that needs a permission', async () => {
    const { send, url } = clusters.real;
    const { body } = await send({ method: 'POST', path: '/berth/v1/tokens', body: { role: 'agent' } });
    const as = await joinCluster({ url, token: String(body['token']), name: 'n1' });
    const restricted = own.filter(({ callers }) => !['anyone', 'users'].includes(callers.kind));
    const ofNodes = restricted.filter(({ callers }) => callers.kind === 'machines' && callers.of.includes('nodes'));
    expect(await admitting(clusters.real, restricted, { as })).toEqual(ofNodes.map(nameOf));
  });
});

test('every parameter of a path is described, and every ID is unique', () => {
  for (const endpoint of endpoints) {
    const described = Object.keys(endpoint.parameters ?? {}).filter((name) => isInPath(endpoint, name));
    expect(described, nameOf(endpoint)).toEqual(endpoint.path.match(/(?<=\{)\w+/g) ?? []);
  }
  expect(new Set(endpoints.map(({ id }) => id)).size).toBe(endpoints.length);
});
