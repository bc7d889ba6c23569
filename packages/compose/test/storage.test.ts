import {
  type Deployment,
  engineSettingsOf,
  type PersistentVolumeClaim,
  type Volume,
  volumePlacementOf,
} from '@berth/api';
import { describe, expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';
import { withTemplate } from '../src/convert/workloads.ts';
import type { Workload } from '../src/index.ts';

const templateOf = ({ find }: Converted, name: string) => find<Deployment>('Deployment', name).spec.template;

function mountAt(converted: Converted, name: string, path: string) {
  const { spec } = templateOf(converted, name);
  const mount = spec?.containers[0]?.volumeMounts?.find(
    ({ mountPath }) => mountPath === path || mountPath === `${path}/`,
  );
  const volume: Partial<Volume> = spec?.volumes?.find((each) => each.name === mount?.name) ?? {};
  return { ...volume, ...mount, claim: volume.persistentVolumeClaim?.claimName };
}

const claimsOf = ({ stack }: Converted) =>
  stack.shared.filter((object): object is PersistentVolumeClaim => object.kind === 'PersistentVolumeClaim');

const settingsOf = (converted: Converted, name: string) =>
  engineSettingsOf({ metadata: templateOf(converted, name).metadata ?? {} }, name);

const postgres = new Map([['postgres', { volumes: ['/var/lib/postgresql/data/'] }]]);
const data = '/var/lib/postgresql/data';

describe('an anonymous volume', () => {
  test('is a claim that stays the same when the service changes, and no other service gets it', () => {
    const file = (release: number) =>
      convert(`services: {db: {image: "a:${release}", volumes: [/data/]}, other: {image: a, volumes: [/data]}}`);
    const { claim } = mountAt(file(1), 'db', '/data');
    expect(claimsOf(file(1)).map(({ metadata }) => metadata.name)).toContain(claim);
    expect(mountAt(file(2), 'db', '/data').claim).toBe(claim);
    expect(mountAt(file(1), 'other', '/data').claim).not.toBe(claim);
  });

  test.each([
    ['', /^db-var-lib-postgresql-data-/],
    ['volumes: ["rows:/var/lib/postgresql"]', /^db-var-lib-postgresql-data-/],
    [`volumes: ["rows:${data}/"]`, /^rows$/],
  ])('is also made for a VOLUME of the image, unless the file mounts just that path: {%s}', (lines, claim) => {
    const converted = convert(`services: {db: {image: postgres, ${lines}}}\nvolumes: {rows: }`, {
      cluster: { images: postgres },
    });
    expect(mountAt(converted, 'db', data).claim).toMatch(claim);
    expect(settingsOf(converted, 'db').fill).toContain(mountAt(converted, 'db', data).mountPath);
  });

  test('is shared through volumes_from, over several steps and read-only', () => {
    const converted = convert(
      `services:
        db: {image: postgres, container_name: main, volumes: [/logs]}
        middle: {image: a, volumes_from: ["container:main"]}
        backup: {image: a, volumes_from: ["middle:ro"]}`,
      { cluster: { images: postgres } },
    );
    for (const path of [data, '/logs'])
      expect(mountAt(converted, 'backup', path)).toMatchObject({
        claim: mountAt(converted, 'db', path).claim,
        readOnly: true,
      });
    expect(settingsOf(converted, 'middle').fill).toBeUndefined();
    expect(converted.stack.services[2]?.waitsFor).toMatchObject([{ service: 'middle' }]);
  });

  test.each(['replicas: 2', 'mode: global'])(
    'is not shared by replicas (%s), and a warning says that it is not kept',
    (deploy) => {
      const converted = convert(`services: {db: {image: a, volumes: [/data], deploy: {${deploy}}}}`);
      expect(claimsOf(converted)).toEqual([]);
      expect(converted.differences).toContainEqual(expect.stringContaining('volumes[0] [replica-volumes]'));
    },
  );
});

describe('data that a pod of the first release holds outside of any claim', () => {
  const file = 'services: {db: {image: postgres, volumes: [/logs], deploy: {update_config: {order: start-first}}}}';
  const [service] = convert(file).stack.services;
  const workload = withTemplate(service?.workload as Workload, ({ spec, ...rest }) => ({
    ...rest,
    spec: { containers: [], ...spec, volumes: (spec?.volumes ?? []).map(({ name }) => ({ name, emptyDir: {} })) },
  }));
  const cluster = {
    images: postgres,
    workloads: new Map([['db', { workload, pods: [{ name: 'db-1', node: 'n2' }] }]]),
  };

  test('is handed over to claims on its node, and the old pod stops first', () => {
    const converted = convert(file, { cluster });
    const { handovers } = converted.stack;
    expect(handovers).toMatchObject(['/logs', data].map((path) => ({ pod: 'db-1', container: 'db', path })));
    expect(Object.values(settingsOf(converted, 'db').seeds ?? {})).toEqual([
      { image: handovers[0]?.image, path: '/logs', fromPod: 'db-1' },
      { image: handovers[1]?.image, path: '/data', fromPod: 'db-1' },
    ]);
    expect(claimsOf(converted).map(volumePlacementOf)).toEqual([{ node: 'n2' }, { node: 'n2' }]);
    expect(converted.find<Deployment>('Deployment', 'db').spec.strategy).toEqual({ type: 'Recreate' });
  });

  test('is handed over once: the next deploy leaves the pods as they are', () => {
    const first = convert(file, { cluster });
    const second = convert(file, { cluster: { images: postgres, ...deployed(first) } });
    expect(second.stack.handovers).toEqual([]);
    expect(templateOf(second, 'db')).toEqual(templateOf(first, 'db'));
    // Only a database keeps stopping first.
    const other = convert(file.replace('postgres', 'files'), { cluster: deployed(first) });
    const strategies = [second, other].map((each) => each.find<Deployment>('Deployment', 'db').spec.strategy?.type);
    expect(strategies).toEqual(['Recreate', 'RollingUpdate']);
  });

  test('is not handed over if the agent cannot do it', () => {
    const converted = convert(file, { cluster: { ...cluster, outdatedNodes: new Set(['n2']) } });
    expect([converted.stack.handovers, claimsOf(converted)]).toEqual([[], []]);
    expect(converted.warnings[0]).toContain('the agent of n2');
  });
});

describe('a service with a bind mount', () => {
  const isPinned = (converted: Converted, name = 'db') =>
    templateOf(converted, name).spec?.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim) === true;

  test.each([
    ['volumes: ["/srv/db:/data"]', true],
    ['volumes: ["./rows:/data"]', true],
    ['volumes: ["bound:/data"]', true],
    ['volumes: ["/srv/db:/data"], deploy: {replicas: 2}', true],
    ['volumes: ["/srv/db:/data:ro"]', false],
    ['volumes: ["/var/run/docker.sock:/s", "/etc/localtime:/t", "/dev/dri:/d"]', false],
    ['volumes: ["/srv/db:/data"], x-berth-pin: false', false],
    ['volumes: ["/srv/db:/data"], deploy: {placement: {constraints: [node.hostname == n2]}}', false],
    ['volumes: ["/srv/db:/data"], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}', false],
  ])('{%s} stays on its node: %s', (lines, expected) => {
    const volumes = 'volumes: {bound: {driver_opts: {type: none, o: bind, device: /srv/db}}}';
    expect(isPinned(convert(`services: {db: {image: a, ${lines}}}\n${volumes}`))).toBe(expected);
  });

  const file = (more: string) => `services: {db: {image: a, volumes: ["/srv/db:/data"], ${more}}}`;
  const unpinned = convert(file('x-berth-pin: false'));

  test('that already runs is tied to the node where it runs', () => {
    const converted = convert(file(''), { cluster: deployed(unpinned, ['n2']) });
    expect(claimsOf(converted).map(volumePlacementOf)).toEqual([{ node: 'n2' }]);
  });

  test('that already runs on several nodes is left there, with a warning', () => {
    const converted = convert(file('scale: 2'), { cluster: deployed(unpinned, ['n1', 'n2']) });
    expect([isPinned(converted), converted.warnings]).toEqual([false, [expect.stringContaining('run on n1, n2')]]);
  });
});

test('services that are connected through volumes or paths are one group, which needs capacity for all of them', () => {
  const cpus = (amount: number) => `deploy: {resources: {reservations: {cpus: "${amount}"}}}`;
  const converted = convert(`services:
    db: {image: a, volumes: ["rows:/data"], ${cpus(0.5)}}
    web: {image: a, volumes: ["uploads:/data", "/srv/logs/web:/logs"], scale: 2, ${cpus(0.25)}}
    backup: {image: a, volumes: ["rows:/a:ro", "uploads:/b:ro"], platform: linux/arm64}
    migrate: {image: a, volumes: ["rows:/data"], restart: "no", ${cpus(0.75)}}
    shipper: {image: a, volumes: ["/srv/logs:/logs:ro"]}
    alone: {image: a, volumes: ["own:/data"], ${cpus(4)}}
volumes: {rows: , uploads: , own: }`);
  const group = {
    group: 'shop.backup',
    requests: { cpu: '1000m' },
    requirements: [{ key: 'kubernetes.io/arch', operator: 'In', values: ['arm64'] }],
  };
  const placements = claimsOf(converted).map((claim) => [
    claim.metadata.name?.replace(/-[^-]*$/, ''),
    volumePlacementOf(claim),
  ]);
  expect(Object.fromEntries(placements)).toEqual({
    rows: group,
    uploads: group,
    'web-node': group,
    'shipper-node': group,
    own: undefined,
  });
});

describe('a relative directory, with nodes on other machines,', () => {
  const files = {
    'compose.yaml':
      'services: {app: {image: a, volumes: ["./data:/data"]}, web: {image: a, volumes: ["./data/public:/srv:ro"]}}',
    'data/public/index.html': 'hello',
  };
  const remote = { hasLocalNodes: false, cluster: {} };

  test('becomes one claim for all services that mount it or a part of it, and is filled from the directory once', () => {
    const first = convert(files, remote);
    const { claim } = mountAt(first, 'app', '/data');
    expect(mountAt(first, 'web', '/srv')).toMatchObject({ claim, subPath: 'public', readOnly: true });
    expect(first.stack.copies).toMatchObject([
      { path: '/srv/shop/data', image: expect.stringMatching(/^berth\.local\/shop\//) },
    ]);
    expect(Object.values(settingsOf(first, 'web').seeds ?? {})).toEqual([
      { image: first.stack.copies[0]?.image, path: '/files' },
    ]);
    const second = convert({ ...files, 'data/more': 'later' }, { ...remote, cluster: deployed(first) });
    expect([second.stack.copies, templateOf(second, 'app')]).toEqual([[], templateOf(first, 'app')]);
  });

  test('is the same claim from any working directory, also when the file is named by its absolute path', () => {
    const path = '/srv/other/compose.yaml';
    const elsewhere = convert({ [path]: files['compose.yaml'] }, { ...remote, files: [path] });
    expect(mountAt(elsewhere, 'app', '/data').claim).toBe(mountAt(convert(files, remote), 'app', '/data').claim);
  });

  test.each([true, false])(
    'stays where its data is when nodes join or leave (first with local nodes: %s)',
    (hasLocalNodes) => {
      const first = convert(files, { hasLocalNodes, cluster: {} });
      const second = convert(files, { hasLocalNodes: !hasLocalNodes, cluster: deployed(first) });
      expect(templateOf(second, 'app')).toEqual(templateOf(first, 'app'));
    },
  );

  test('is sent as an image when it is read-only and too large for a ConfigMap; changed content replaces the pods', () => {
    const site = (last: string) =>
      convert(
        {
          'compose.yaml': 'services: {web: {image: a, volumes: ["./site:/srv:ro"]}}',
          'site/a': 'x'.repeat(2 ** 20) + last,
        },
        remote,
      );
    expect(mountAt(site('1'), 'web', '/srv')).toMatchObject({ emptyDir: {}, readOnly: true });
    expect(site('1').stack.copies).toMatchObject([{ path: '/srv/shop/site' }]);
    expect(templateOf(site('2'), 'web')).not.toEqual(templateOf(site('1'), 'web'));
  });

  test.each(['"./missing:/m"', '"./missing:/m:ro"', '"local:/m"'])('may be missing, as in Compose: %s', (mount) => {
    const volumes = 'volumes: {local: {driver_opts: {type: none, o: bind, device: ./missing}}}';
    const converted = convert(`services: {web: {image: a, volumes: [${mount}]}}\n${volumes}`, remote);
    expect([converted.errors, converted.stack.copies, mountAt(converted, 'web', '/m').hostPath]).toEqual([
      [],
      [],
      undefined,
    ]);
  });
});

describe('a named volume', () => {
  const file = (volume: string) => `services: {db: {image: a, volumes: ["data:/data"]}}\nvolumes: {data: {${volume}}}`;
  const claimOf = (name: string, stack: string | undefined) =>
    [
      name,
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name, labels: stack ? { 'berth.dev/stack': stack } : {} },
      },
    ] as const;

  test.each([
    ['its own claim', '', 'shop', 'data', true],
    ['no data with another stack of the namespace', '', 'blog', 'shop-data', true],
    [
      'the claim of another stack if the volume has an explicit name, without adopting it',
      'name: data',
      'blog',
      'data',
      false,
    ],
    ['a claim that a user created, without adopting it', '', undefined, 'data', false],
  ])('shares %s', (_, volume, owner, claim, isOwn) => {
    const converted = convert(file(volume), { cluster: { claims: new Map([claimOf('data', owner)]) } });
    expect([mountAt(converted, 'db', '/data').claim, claimsOf(converted).length > 0]).toEqual([claim, isOwn]);
  });

  test('keeps its prefix after the other stack is gone', () => {
    const converted = convert(file(''), { cluster: { claims: new Map([claimOf('shop-data', 'shop')]) } });
    expect(mountAt(converted, 'db', '/data').claim).toBe('shop-data');
  });

  test.each([
    ['nfs', 'addr=192.0.2.9,rw,nfsvers=3,nolock,soft,port=2050', 'nfsvers=3,nolock,soft,port=2050'],
    ['nfs4', 'addr=192.0.2.9', 'nfsvers=4'],
  ])('of type %s with %s is mounted with %s', (type, options, expected) => {
    const converted = convert(file(`driver_opts: {type: ${type}, o: "${options}", device: ":/photos"}`));
    const { name } = mountAt(converted, 'db', '/data');
    expect(templateOf(converted, 'db').metadata?.annotations?.[`nfs.berth.dev/${name}`]).toBe(expected);
  });

  test('with an unknown NFS option is rejected', () => {
    const { errors } = convert(file('driver_opts: {type: nfs, o: "addr=192.0.2.9,remount", device: ":/photos"}'));
    expect(errors).toEqual([expect.stringContaining('the NFS mount option "remount"')]);
  });
});

test.each(['volumes', 'configs', 'secrets'])('two %s that map to one object name are rejected', (section) => {
  const { errors } = convert(
    `services: {web: {image: a}}\n${section}: {my_data: {external: true}, My-Data: {external: true}}`,
  );
  expect(errors).toEqual([expect.stringMatching(/my_data and My-Data would both be the \w+ my-data/)]);
});

test.each<[string, object | undefined, readonly string[] | undefined]>([
  ['devices: ["/dev/ttyUSB0:/dev/a:r"]', { readOnly: true, hostPath: { type: 'CharDevice' } }, ['/dev/a']],
  ['devices: [{source: /dev/sr0, target: /dev/a}]', { hostPath: { type: 'BlockDevice' } }, ['/dev/a']],
  ['devices: ["/dev/vfio:/dev/a"]', { hostPath: { type: 'Directory' } }, ['/dev/a']],
  [
    'privileged: true, devices: ["/dev/serial/by-id/stick:/dev/a"]',
    { hostPath: { path: '/dev/serial/by-id/stick' } },
    undefined,
  ],
  ['privileged: true, devices: ["/dev/a"]', undefined, undefined],
])('the device of {%s}', (lines, mount, granted) => {
  const converted = convert(`services: {web: {image: a, ${lines}}}`);
  expect(mountAt(converted, 'web', '/dev/a')).toMatchObject(mount ?? { claim: undefined });
  expect(templateOf(converted, 'web').spec?.volumes?.length).toBe(mount && 1);
  expect(settingsOf(converted, 'web').devices).toEqual(granted);
});
