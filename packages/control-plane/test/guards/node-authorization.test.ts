import { PassThrough } from 'node:stream';
import {
  ApiError,
  directoryCreatedAnnotation,
  disposableAnnotation,
  localVolumeDriver,
  localVolumeFinalizer,
} from '@berth/api';
import { realWorld } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { describe, expect, test } from 'vitest';
import { LocalVolumeReports } from '../../src/gateway/local-volume-reports.ts';
import { NodeAssignment } from '../../src/gateway/node-assignment.ts';
import { podCertificateHandler } from '../../src/gateway/pod-certificates.ts';
import { podTokens } from '../../src/gateway/pod-tokens.ts';
import { assignCaller } from '../../src/gateway/rpc-caller.ts';
import { admitAgent } from '../../src/gateway/session-admission.ts';
import { type Identity, identityOf, requesterOf } from '../../src/pki/identity.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const n1: Identity = { kind: 'node', name: 'n1' };
const named = (name: string) => ({ metadata: { namespace: 'shop', name, uid: name } });
const pod = (name: string, volumes: readonly object[], nodeName = 'n1') => ({
  ...named(name),
  spec: { nodeName, containers: [], volumes },
});
const claimed = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
const storage = {
  persistentVolumeClaims: [{ ...named('data'), spec: { volumeName: 'pv' } }],
  persistentVolumes: [
    {
      metadata: { name: 'pv' },
      spec: {
        csi: { driver: 'disk', nodeStageSecretRef: named('key').metadata, nodePublishSecretRef: named('key').metadata },
      },
    },
  ],
};

function callBy(identity: Identity, call: object): never {
  assignCaller(call, { identity, keyHash: '', issuedMs: 0, certificate: Buffer.alloc(0) });
  return Object.assign(call, { getPeer: () => '127.0.0.1:1' }) as never;
}

test.each<[object, Identity | undefined]>([
  [{ CN: 'system:node:n1', O: 'system:nodes' }, n1],
  [
    { CN: 'system:server:s1', O: ['dev', 'system:servers'] },
    { kind: 'server', name: 's1' },
  ],
  [
    { CN: 'ann', O: 'system:masters' },
    { kind: 'admin', name: 'ann' },
  ],
  [{ CN: 'system:node:n1' }, { kind: 'user', name: 'system:node:n1' }],
  [{ CN: 'system:server:s1', O: 'system:nodes' }, undefined],
  [{ CN: 'system:node:', O: 'system:nodes' }, undefined],
  [{ CN: ['ann', 'bob'] }, { kind: 'user', name: 'ann' }],
  [{ CN: '' }, undefined],
  [{}, undefined],
])('a certificate for %j identifies %j', (subject, identity) => {
  const requester = requesterOf({ subject } as never);
  expect(requester && identityOf(requester)).toEqual(identity);
  if (requester !== undefined) expect(requester.groups).toContain('system:authenticated');
});

const nodeOf = (version?: string): Buffer =>
  Buffer.from(JSON.stringify({ metadata: { annotations: { 'berth.dev/version': version } } }));

test.each<[string, { identity?: Identity; hello?: object; $case?: string; synced?: boolean }, status | 'admitted']>([
  ['its own name', {}, 'admitted'],
  ['the certificate of a user', { identity: { kind: 'user', name: 'n1' } }, status.PERMISSION_DENIED],
  ['the name of another node', { hello: { nodeName: 'n2' } }, status.PERMISSION_DENIED],
  ['no hello', { $case: 'heartbeat' }, status.INVALID_ARGUMENT],
  ['another protocol', { hello: { protocolVersion: 0 } }, status.FAILED_PRECONDITION],
  ['an agent that is too old', { hello: { node: nodeOf('0.5.0') } }, status.FAILED_PRECONDITION],
  ['an agent without a version', { hello: { node: nodeOf() } }, status.FAILED_PRECONDITION],
  ['a long process ID', { hello: { processId: 'p'.repeat(65) } }, status.INVALID_ARGUMENT],
  ['no Node', { hello: { node: Buffer.from('') } }, status.INVALID_ARGUMENT],
  ['a server that is loading', { synced: false }, status.UNAVAILABLE],
])(
  'the answer to a session with %s',
  async (_what, { $case = 'hello', hello, identity = n1, synced = true }, answer) => {
    const stream = new PassThrough({ objectMode: true });
    const value = { nodeName: 'n1', protocolVersion: 1, processId: 'p'.repeat(64), node: nodeOf('0.6.0'), ...hello };
    stream.write({ message: { $case, value } });
    const result = await admitAgent(callBy(identity, stream), {
      cache: { synced },
      world: realWorld,
      helloMs: 180_000,
    });
    expect(result.kind === 'admitted' ? result.kind : result.code).toBe(answer);
  },
);

test("the start of an agent's process is dated by the server's clock", async () => {
  const stream = new PassThrough({ objectMode: true });
  const node = nodeOf('0.7.0');
  const value = { nodeName: 'n1', protocolVersion: 1, processId: 'p', processAgeMs: 2_000, node };
  stream.write({ message: { $case: 'hello', value } });
  const world = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => 5_000 } };
  const result = await admitAgent(callBy(n1, stream), { cache: { synced: true }, world, helloMs: 180_000 });
  expect(result).toMatchObject({ process: { startedAtMs: 3_000 } });
});

describe('tokens', () => {
  const sources = [
    { configMap: {} },
    { serviceAccountToken: { audience: 'vault', expirationSeconds: 3607 } },
    { serviceAccountToken: {} },
  ];
  const objects: GivenObjects = {
    ...storage,
    nodes: [{ metadata: { name: 'n1', uid: 'n1' } }],
    serviceAccounts: [named('default')],
    pods: [pod('web', [{ projected: { sources } }, { csi: { driver: 'inline' } }, claimed])],
    csiDrivers: ['disk', 'inline', 'unused'].map((name) => ({
      metadata: { name },
      spec: { tokenRequests: [{ audience: name }] },
    })),
  };

  /** The error, or what the token was issued for. */
  function issued(asked: object, identity = n1, changes: GivenObjects = {}): Promise<unknown> {
    const tokens = { issue: async (grant: object) => ({ token: JSON.stringify(grant) }) as never };
    const handle = podTokens({ cache: givenCache({ ...objects, ...changes }), tokens });
    const call = callBy(identity, { request: { podUid: 'web', audience: '', expirationSeconds: 3600, ...asked } });
    return new Promise((resolve) =>
      handle(call, (error, answer) => resolve(error ?? JSON.parse(answer?.token ?? '0'))),
    );
  }

  const denied = { code: status.PERMISSION_DENIED };

  test.each<[object, object]>([
    [{}, { audiences: [], lifeSeconds: 3600, claims: { pod: { uid: 'web' }, node: { uid: 'n1' } } }],
    [{ expirationSeconds: 3607 }, { lifeSeconds: 365 * 86_400 }],
    [
      { audience: 'vault', expirationSeconds: 3607 },
      { audiences: ['vault'], lifeSeconds: 3607 },
    ],
    [{ audience: 'disk' }, { audiences: ['disk'] }],
    [{ audience: 'inline' }, { audiences: ['inline'] }],
    [{ audience: 'vault', expirationSeconds: 9999 }, denied],
    [{ audience: 'disk', expirationSeconds: 9999 }, denied],
    [{ audience: 'unused' }, denied],
    [{ podUid: 'other' }, { code: status.NOT_FOUND }],
  ])('are only those that the pod or its drivers request: %j', async (asked, expected) => {
    expect(await issued(asked)).toMatchObject(expected);
  });

  test('go only to the node of the pod', async () => {
    expect(await issued({}, { kind: 'user', name: 'n1' })).toMatchObject(denied);
    expect(await issued({}, { kind: 'node', name: 'n2' })).toMatchObject({ code: status.NOT_FOUND });
  });

  test('need the service account, but not the Node', async () => {
    expect(await issued({}, n1, { serviceAccounts: [] })).toMatchObject({ code: status.FAILED_PRECONDITION });
    expect(await issued({}, n1, { nodes: [] })).toMatchObject({ lifeSeconds: 3600 });
  });
});

describe('a certificate request', () => {
  const podCertificate = { signerName: 'example.com/mesh', maxExpirationSeconds: 3600, userAnnotations: { a: 'b' } };
  const objects: GivenObjects = {
    nodes: [{ metadata: { name: 'n1', uid: 'n1' } }],
    serviceAccounts: [named('default')],
    pods: [pod('web', [claimed, { name: 'tls', projected: { sources: [{ podCertificate }, { configMap: {} }] } }])],
  };

  /** The error, or the request that is created for node n1. */
  function requested(asked: object, changes: GivenObjects = {}, failure?: Error): Promise<unknown> {
    let created: object;
    const create = async (_kind: unknown, _namespace: string, request: object, context: object) => {
      if (failure !== undefined) throw failure;
      created = { ...request, ...context };
      return { object: () => request };
    };
    const handle = podCertificateHandler({
      cache: givenCache({ ...objects, ...changes }),
      registry: { create } as never,
    });
    const call = callBy(n1, { request: { podUid: 'web', volume: 'tls', source: 0, request: [], ...asked } });
    return new Promise((resolve) => handle(call, (error) => resolve(error ?? created)));
  }

  test('has the settings of the volume, and is created as the node', async () => {
    const { userAnnotations, ...settings } = podCertificate;
    expect(await requested({})).toMatchObject({
      spec: { ...settings, unverifiedUserAnnotations: userAnnotations, podUID: 'web', nodeUID: 'n1' },
      requester: { user: 'system:node:n1', groups: ['system:nodes', 'system:authenticated'] },
    });
  });

  test.each<[string, Parameters<typeof requested>, status]>([
    ['for the pod of another node', [{}, { pods: [pod('web', [], 'n2')] }], status.NOT_FOUND],
    ['for another volume', [{ volume: 'data' }], status.PERMISSION_DENIED],
    ['for another source', [{ source: 1 }], status.PERMISSION_DENIED],
    ['without the service account', [{}, { serviceAccounts: [] }], status.FAILED_PRECONDITION],
    ['without the Node', [{}, { nodes: [] }], status.FAILED_PRECONDITION],
    ['if admission rejects it', [{}, {}, new ApiError('Invalid', '')], status.FAILED_PRECONDITION],
    ['if the store fails', [{}, {}, new Error()], status.INTERNAL],
  ])('fails %s', async (_what, given, code) => {
    expect(await requested(...given)).toMatchObject({ code });
  });
});

describe('a Secret', () => {
  const mounted = [{ name: 'key', secret: { secretName: 'key' } }];

  function assigned(...pods: object[]) {
    const objects: GivenObjects = { ...storage, pods, secrets: [named('key')] };
    const assignment = new NodeAssignment('n1', givenCache(objects));
    /** What the node is told about Secrets after these changes. */
    return (changes: GivenObjects = {}) => {
      Object.assign(objects, changes);
      const messages = [
        ...['shop/a', 'shop/b'].flatMap((key) => assignment.pod(key)),
        ...['PersistentVolumeClaim/shop/data', 'Secret/shop/key'].flatMap((key) => assignment.config(key)),
      ];
      return messages.flatMap(({ $case, value }) => ('kind' in value && value.kind === 'Secret' ? [$case] : []));
    };
  }

  test('is not sent for the pod of another node', () => {
    expect(assigned(pod('a', mounted, 'n2'), pod('b', []))()).toEqual([]);
  });

  test('is sent until the last pod that uses it has left the node', () => {
    const after = assigned(pod('a', mounted), pod('b', mounted));
    expect(after()).toEqual(['config']);
    expect(after({ pods: [pod('a', mounted)] })).toEqual([]);
    expect(after({ pods: [pod('a', [...mounted, { name: 'more' }])] })).toEqual([]);
    expect(after({ pods: [pod('a', mounted, 'n2')] })).toEqual(['configGone']);
    expect(after({ secrets: [named('key')] })).toEqual([]);
  });

  test.each<GivenObjects>([
    { pods: [] },
    { persistentVolumeClaims: [] },
    { persistentVolumeClaims: [named('data')] },
    { secrets: [] },
  ])('that a volume names twice is withdrawn once after %j', (changes) => {
    const after = assigned(pod('a', [claimed]));
    expect([after(), after(changes), after({ pods: [] })]).toEqual([['config'], ['configGone'], []]);
  });
});

test('a pod is sent again only if its spec or a readiness gate has changed', () => {
  const objects: GivenObjects = {};
  const assignment = new NodeAssignment('n1', givenCache(objects));
  const sent = (type: string, volumes: readonly object[] = []) => {
    const { metadata, spec } = pod('a', volumes);
    const conditions = [{ type, status: 'True' }];
    objects.pods = [
      { metadata, spec: { ...spec, readinessGates: [{ conditionType: 'gate' }] }, status: { conditions } },
    ];
    return assignment.pod('shop/a').length;
  };
  expect([sent('Initialized'), sent('Ready'), sent('gate'), sent('gate', [{ name: 'more' }])]).toEqual([1, 0, 1, 1]);
});

describe('the directory of a volume', () => {
  const volumeWith = (metadata: object, persistentVolumeReclaimPolicy = 'Delete', node = 'n1') => ({
    metadata: {
      name: 'pv',
      uid: 'pv',
      deletionTimestamp: '2026-01-01T00:00:00Z',
      finalizers: [localVolumeFinalizer],
      ...metadata,
    },
    spec: {
      persistentVolumeReclaimPolicy,
      csi: { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node } },
    },
  });

  /** The volume as a report of node n1 writes it. */
  function reported(volume: object, report: { readonly gone: boolean }): unknown {
    let written: unknown;
    const modify = async (_kind: unknown, _name: unknown, _part: unknown, change: (before: object) => unknown) => {
      written = change(volume);
    };
    const options = { cache: givenCache({ persistentVolumes: [volume] }), registry: { modify }, world: realWorld };
    const reporter = { nodeName: 'n1', signal: new AbortController().signal };
    new LocalVolumeReports(options as never).report(reporter as never, { name: 'pv', uid: 'pv', ...report });
    return written;
  }

  test.each<[string, boolean, object]>([
    ['is deleted', true, volumeWith({})],
    ['is not deleted', false, volumeWith({ deletionTimestamp: undefined })],
    ['has a further finalizer', false, volumeWith({ finalizers: [localVolumeFinalizer, 'other'] })],
    ['has only another finalizer', false, volumeWith({ finalizers: ['other'] })],
    ['is retained', false, volumeWith({}, 'Retain')],
    ['is on another node', false, volumeWith({}, 'Delete', 'n2')],
    ['does not exist', false, volumeWith({ name: 'other' })],
  ])('that %s may be removed by the node: %s', (_what, isRemoved, volume) => {
    const requests = new NodeAssignment('n1', givenCache({ persistentVolumes: [volume] })).removal('pv');
    expect([requests.length > 0, reported(volume, { gone: true }) !== undefined]).toEqual([isRemoved, isRemoved]);
  });

  test('is erased at once only if it belongs to a copy', () => {
    const isErased = (claimUid: string) => {
      const { metadata, spec } = volumeWith({ annotations: { [disposableAnnotation]: 'copy' } });
      const persistentVolumes = [{ metadata, spec: { ...spec, claimRef: { uid: claimUid } } }];
      const [request] = new NodeAssignment('n1', givenCache({ persistentVolumes })).removal('pv');
      return request?.$case === 'removeFolder' && request.value.disposable;
    };
    expect(['copy', 'other'].map(isErased)).toEqual([true, undefined]);
  });

  test('is recorded as created once, and only by its own node', () => {
    const path = ['metadata', 'annotations', directoryCreatedAnnotation];
    expect(reported(volumeWith({}), { gone: false })).toHaveProperty(path);
    const recorded = volumeWith({ annotations: { [directoryCreatedAnnotation]: 'earlier' } });
    for (const volume of [recorded, volumeWith({ uid: 'new' }), volumeWith({}, 'Delete', 'n2')])
      expect(reported(volume, { gone: false })).toBeUndefined();
  });
});
