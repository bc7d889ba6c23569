import { portGrantAnnotation, resources } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import type { AdmissionStep } from '@berth/registry';
import { describe, expect, test } from 'vitest';
import type { Authorize } from '../../src/authz/access.ts';
import { balancerAdmission } from '../../src/authz/balancer-admission.ts';
import { maintenanceRights } from '../../src/authz/maintenance-rights.ts';
import { serviceAddressOwners } from '../../src/authz/service-address-owners.ts';
import { imageRecordRights } from '../../src/images/record-writes.ts';
import { givenCache } from './given-cache.ts';

/** Each permission is a verb and a resource, followed by its subresource, namespace or name. */
const holding =
  (...permissions: readonly string[]): Authorize =>
  async (_requester, { resource, verb }) => {
    const words = [verb, resource?.plural, resource?.subresource, resource?.namespace, resource?.name];
    return { allowed: permissions.includes(words.filter(Boolean).join(' ')) };
  };

interface Write {
  readonly before?: object;
  readonly operation?: 'create' | 'update' | 'delete';
  readonly cause?: string;
  readonly groups?: readonly string[];
}

/** What the step does to a write: its errors, its warnings, and the annotations that are stored. */
async function admit(step: AdmissionStep, resource: string, object: object, write: Write = {}) {
  const { before, cause = 'user:ed', groups = [], operation = before ? 'update' : 'create' } = write;
  const [errors, warnings] = [[] as string[], [] as string[]];
  const draft = { metadata: { annotations: {} }, ...object };
  const context = { cause, requester: { user: 'ed', groups }, warn: (text: string) => warnings.push(text) };
  const request = { before: before && { metadata: {}, ...before }, context, kind: { resource }, name: { name: 'web' } };
  const fields = { invalid: (...parts: unknown[]) => errors.push(parts.join(': ')) };
  try {
    if (step.appliesTo(request.kind as never, operation))
      await step.admit?.(draft as never, request as never, fields as never);
  } catch (error) {
    errors.push(String(error));
  }
  return { annotations: draft.metadata.annotations, errors, warnings };
}

const containing = (text: string) => (text === '' ? [] : [expect.stringContaining(text)]);

describe('a NodeMaintenance', () => {
  const cordon = { nodeName: 'n1', requester: 'User', action: 'Cordon' };
  const drain = { ...cordon, action: 'Drain' };
  const move = { ...drain, drain: { moveVolumes: true } };
  const permissions = ['patch nodes n1', 'create pods eviction', 'patch persistentvolumeclaims'];

  test.each<[object, number, Write, string]>([
    [cordon, 0, {}, 'may not patch nodes'],
    [cordon, 1, {}, ''],
    [{ ...cordon, requester: 'Upgrade' }, 3, {}, 'must be User'],
    [drain, 1, { before: { spec: cordon } }, 'may not create pods/eviction'],
    [drain, 2, {}, ''],
    [move, 2, {}, 'may not patch persistentvolumeclaims'],
    [move, 3, {}, ''],
    [move, 0, { before: { spec: move } }, ''],
    [move, 0, { cause: 'controller:upgrade' }, ''],
    [move, 0, { operation: 'delete' }, ''],
  ])('with %j, from a user with %i permissions in the write %j, gets "%s"', async (spec, count, write, error) => {
    const step = maintenanceRights(holding(...permissions.slice(0, count)));
    expect((await admit(step, resources.nodeMaintenances.resource, { spec }, write)).errors).toEqual(containing(error));
    expect((await admit(step, 'pods', { spec }, write)).errors).toEqual([]);
  });
});

test.each<[Write, string]>([
  [{}, 'the servers write these records'],
  [{ operation: 'update' }, 'the servers write these records'],
  [{ operation: 'delete' }, ''],
  [{ cause: 'controller:images' }, ''],
  [{ groups: ['system:masters'] }, ''],
])('the write %j of a LoadedImage gets "%s"', async (write, error) => {
  const { errors } = await admit(imageRecordRights, resources.loadedImages.resource, {}, write);
  expect(errors).toEqual(containing(error));
  expect((await admit(imageRecordRights, 'pods', {}, write)).errors).toEqual([]);
});

describe('the ports of the ingress', () => {
  const { gateways, listenerSets } = gatewayResources;
  const service = (spec = {}, annotations = {}) => ({
    metadata: { annotations },
    spec: { type: 'LoadBalancer', ports: [{ port: 80 }], ...spec },
  });
  const gateway = (spec = {}) => ({ spec: { listeners: [{ port: 443 }], ...spec } });
  const gatewayClasses = [{ metadata: { name: 'berth' }, spec: { controllerName: 'berth.dev/ingress' } }];
  const step = (...permissions: string[]) => balancerAdmission(givenCache({ gatewayClasses }), holding(...permissions));
  const isMarked = async (...args: Parameters<typeof admit>) => {
    const { annotations, errors } = await admit(...args);
    expect(errors).toEqual([]);
    return portGrantAnnotation in annotations;
  };

  test.each<[string, object, Write?]>([
    ['services', service({ type: 'ClusterIP' })],
    ['services', service({ ports: [{ port: 81 }, { port: 80, protocol: 'UDP' }] })],
    ['services', service({}, { note: 'new' }), { before: service() }],
    ['services', service(), { operation: 'delete' }],
    ['widgets.example.com', gateway()],
  ])('%s with %j need no grant in the write %j', async (resource, object, write = {}) => {
    expect(await isMarked(step(), resource, object, write)).toBe(false);
  });

  test.each<[string, object]>([
    ['services', service({ ports: [{ port: 443 }] })],
    ['services', service({ type: 'ClusterIP' })],
    ['services', service({ loadBalancerClass: 'other' })],
    ['services', service({ loadBalancerIP: '192.0.2.1' })],
    ['services', service({}, { [portGrantAnnotation]: 'true' })],
    ['services', service({}, { 'berth.dev/address-pool': 'lan' })],
    ['services', service({}, { 'metallb.io/address-pool': 'lan' })],
    ['services', service({}, { 'metallb.io/loadBalancerIPs': '192.0.2.1' })],
    [gateways, gateway({ gatewayClassName: 'other' })],
    [gateways, gateway({ addresses: [{ value: '192.0.2.1' }] })],
    [gateways, gateway({ infrastructure: {} })],
    [listenerSets, gateway({ parentRef: { name: 'other' } })],
  ])('%s that had %j need a grant again', async (resource, before) => {
    expect(await isMarked(step(), resource, resource === 'services' ? service() : gateway(), { before })).toBe(true);
  });

  test.each(['create services kube-system', 'use ingressports'])('are open to a user who may %s', async (held) => {
    expect(await admit(step(held), 'services', service())).toEqual({ annotations: {}, errors: [], warnings: [] });
  });

  test('cause no warning for a Gateway, and neither does the pool of a Gateway of another class', async () => {
    const metadata = { annotations: { 'berth.dev/address-pool': 'lan' } };
    for (const each of [
      gateway({ gatewayClassName: 'berth' }),
      { ...gateway({ gatewayClassName: 'other' }), metadata },
    ])
      expect(await admit(step(), gateways, each)).toMatchObject({ errors: [], warnings: [] });
  });

  test('cause a warning only at the addresses of the nodes', async () => {
    expect((await admit(step(), 'services', service())).warnings).toEqual(containing('need a grant'));
    const pooled = service({}, { 'berth.dev/address-pool': 'lan' });
    expect((await admit(step(), 'services', pooled)).warnings).toEqual(containing('no pool has that name'));
  });
});

describe('the addresses of a Service', () => {
  const [nodeIp, outsideIp] = ['192.0.2.1', '198.51.100.7'];
  const server = {
    apiAddress: `${nodeIp}:1`,
    gatewayAddress: `${nodeIp}:2`,
    peerAddress: `${nodeIp}:3`,
    publicApiAddress: `${outsideIp}:4`,
    publicGatewayAddress: `${outsideIp}:5`,
  };
  const external = (ip: string, port = 80, protocol = 'TCP') => ({ externalIPs: [ip], ports: [{ port, protocol }] });
  const balancer = { type: 'LoadBalancer', ports: [{ port: 80 }] };
  const nodePort = { ports: [{ port: 1, nodePort: 80 }] };
  const metadata = { namespace: 'a', name: 'web', creationTimestamp: '2026-01-02T00:00:00Z' };

  async function errorsOf(spec: object, other = {}, otherMetadata: object = { namespace: 'b' }, write: Write = {}) {
    const step = serviceAddressOwners({
      cache: givenCache({
        nodes: [{ status: { addresses: [{ address: nodeIp }] } }],
        services: [{ metadata: { ...metadata, ...otherMetadata }, spec: other }],
      }),
      newest: async () => undefined,
      authorize: async () => ({ allowed: true }),
      servers: () => [server],
      podCidr: '10.244.0.0/16',
      serviceCidr: '10.96.0.0/16',
    });
    return (await admit(step, 'services', { metadata, spec }, write)).errors;
  }

  test.each(Object.entries(server))('cannot be the %s of a server, except with UDP', async (_name, address) => {
    const [ip = '', port] = address.split(':');
    expect(await errorsOf(external(ip, Number(port)))).toEqual(containing('belongs to a server'));
    expect(await errorsOf(external(ip, Number(port), 'UDP'))).toEqual([]);
  });

  test.each([
    [external(nodeIp), external(nodeIp, 80, 'UDP'), ''],
    [external(outsideIp), external(nodeIp), ''],
    [external(outsideIp), balancer, ''],
    [external('2001:db8::1'), balancer, ''],
    [external(nodeIp), { ...external(nodeIp), type: 'ExternalName' }, ''],
    [external(nodeIp), { ...external(nodeIp), clusterIP: 'None' }, ''],
    [nodePort, { ...balancer, loadBalancerClass: 'other' }, ''],
    [nodePort, { ...balancer, type: 'ClusterIP' }, ''],
    [balancer, { healthCheckNodePort: 80 }, 'spec.ports[0].port: 80: port 80/TCP of the nodes belongs to'],
    [balancer, external(nodeIp), 'belongs to'],
    [{ externalIPs: ['10.96.0.1'], ports: [{ port: 80 }, { port: 81 }] }, {}, 'must be outside'],
  ])('%j, with %j of the same age in another namespace, gets "%s"', async (spec, other, error) => {
    expect(await errorsOf(spec, other)).toEqual(containing(error));
  });

  test('do not conflict with its own earlier addresses, or prevent its deletion', async () => {
    expect(await errorsOf(nodePort, balancer, {})).toEqual([]);
    expect(await errorsOf(nodePort, balancer, { name: 'other' }, { operation: 'delete' })).toEqual([]);
  });
});
