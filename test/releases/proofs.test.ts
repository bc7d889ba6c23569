// The phases of a proof in virtual time. The test plays the backup's catalog, and the nodes that read the copy.
import { backupDamageText, type Pod, resources } from '@berth/api';
import type { BackupContents } from '@berth/api/backup';
import { type DataReport, joinedReports, type SavedServer } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { followCopy } from '../../packages/cli/src/stack/copy-display.ts';
import { startCopy } from '../../packages/cli/src/stack/stack-copies.ts';
import { openShop, shop } from './copied-shop.ts';

const dump = { image: 'postgres:17', restart: 'always', entrypoint: ['dump-loop'], volumes: ['data:/dumps'] };

async function openProof(more: object = {}) {
  const { cluster, context, copies, list, run } = await openShop();
  expect((await run(shop(1, { dump, ...more }))).code).toBe(0);
  const claim = list(resources.persistentVolumeClaims, 'shop')[0]?.metadata.name ?? '';
  const kinds = [resources.secrets, resources.configMaps, resources.persistentVolumeClaims, resources.deployments];
  const place = { claim, kind: 'postgresql', service: 'db' };
  const databases = [{ name: 'shop', filled: ['orders'], others: [] }];
  const server: SavedServer = { service: 'db', kind: 'postgresql', directory: '/data', path: '', databases };
  const backup: BackupContents = {
    ...{ time: '2026-01-01T00:00:00Z', namespace: { metadata: { name: 'shop' } }, withheld: [], failed: {} },
    objects: kinds.flatMap((kind) =>
      list(kind as typeof resources.secrets, 'shop').map((each) => ({
        ...each,
        apiVersion: kind.apiVersion,
        kind: kind.kind,
      })),
    ),
    // With an empty source, the claim of the copy waits for no restore.
    sources: { [claim]: '' },
    contents: { [claim]: { files: 9, bytes: 900, servers: [server] } },
  };
  const services = () =>
    copies()
      .flatMap(({ metadata }) => list(resources.pods, metadata.name))
      .map(({ spec }) => spec.containers[0]?.name);
  cluster.copyObservers.nodeFor = async () => ({ nodeName: list(resources.nodes)[0]?.metadata.name ?? '' });

  async function prove({ files = 9, rows = 5, saved = {}, found = {}, spec = {}, error }: Trial = {}) {
    const running = new Map<string, readonly unknown[]>();
    cluster.releaseResponseOf = ({ path }) => {
      if (error !== undefined && path.endsWith('/restores'))
        return { items: [{ status: { claims: [{ name: claim, error }] } }] };
      return path.includes('/storedbackups/') ? { ...backup, ...saved } : undefined;
    };
    cluster.copyObservers.readData = async ({ step }) => {
      if (!running.has(step)) running.set(step, services());
      const volumes = [{ claim, files, directories: [{ kind: 'postgresql', path: '' }] }];
      const tables = [{ ...place, database: 'shop', table: 'orders', rows }];
      const all = {
        servers: [{ service: 'db', place }],
        databases: [{ ...place, database: 'shop', tables: 1 }],
        tables,
      };
      return joinedReports([{ volumes, ...all, ...found }]);
    };
    const first = await startCopy(context, { purpose: 'Proof', data: { backup: 'one', target: 'default' }, ...spec });
    const { message, phase, report = [] } = (await followCopy(context, first, ''))?.status ?? {};
    return { message, phase, running, text: report.map(({ subject, text }) => `${subject}: ${text}`).join('\n') };
  }
  return { claim, cluster, place, prove };
}

interface Trial {
  readonly files?: number;
  readonly rows?: number;
  /** That of the restore. */
  readonly error?: string;
  readonly saved?: Partial<BackupContents>;
  readonly found?: Partial<DataReport>;
  readonly spec?: Partial<Parameters<typeof startCopy>[1]>;
}

test('the files are compared before anything runs, and the tables while only the recorded server runs', async () => {
  const { message, phase, running, text } = await (await openProof()).prove();
  expect([phase, message]).toEqual(['Passed', undefined]);
  expect([running.get('survey'), running.get('inventory')]).toEqual([[], ['db']]);
  expect(text).toMatch(/data has its 9 files.*shop in db has 1 table and 5 rows.*dump.*shop.test\/ 200/s);
  expect(text).not.toContain('migrate: exit');
});

test.each<readonly [string, string, Trial]>([
  ['Failed', 'but the restored copy has 8', { files: 8 }],
  ['Failed', 'orders of shop in db had rows, but has none', { rows: 0 }],
  ['Failed', 'cannot be restored', { error: `the repository ${backupDamageText}` }],
  ['Inconclusive', 'cannot be restored', { error: 'a request to the target failed' }],
  ['Passed', '', { files: 8, rows: 0, spec: { acceptedLosses: ['data'] } }],
  ['Inconclusive', 'the backup has no record of what data contained', { rows: 0, saved: { contents: {} } }],
  [
    'Inconclusive',
    'does not answer: no server runs. To wait longer',
    { found: { servers: [] }, spec: { timeoutSeconds: 20 } },
  ],
  [
    'Failed',
    '/srv/media is not backed up',
    { saved: { omissions: [{ stack: 'shop', message: '/srv/media is not backed up' } as never] } },
  ],
])('%s: %s', async (phase, text, trial) => {
  const { message = '', ...result } = await (await openProof()).prove(trial);
  expect([result.phase, message]).toEqual([phase, expect.stringContaining(text)]);
});

test('a volume that the backup could not copy fails it', async () => {
  const { claim, prove } = await openProof();
  expect(await prove({ saved: { sources: {}, failed: { [claim]: 'the node was off' } } })).toMatchObject({
    phase: 'Failed',
    message: expect.stringMatching(/^the backup has no data of .*: the node was off$/),
  });
});

test('a host that gives an error on intact data fails it', async () => {
  const { cluster, prove } = await openProof();
  cluster.responseOf = (_request, namespace) => (namespace === 'shop' ? 200 : 500);
  expect(await prove()).toMatchObject({ phase: 'Failed', message: expect.stringContaining('500') });
});

test('a check that exits with an error fails it', async () => {
  const audit = { image: 'audit:1', profiles: ['copy'], 'x-berth-copy': { run: 'check' } };
  const { cluster, prove } = await openProof({ audit });
  const { cache, registry } = cluster.core;
  const terminated = { exitCode: 3, reason: 'Error' };
  const container = {
    name: 'audit',
    image: 'audit:1',
    imageID: '',
    ready: false,
    restartCount: 0,
    state: { terminated },
  };
  const ended = (pod: Pod): Pod => ({
    ...pod,
    status: { ...pod.status, phase: 'Failed', containerStatuses: [container] },
  });
  const writes = { requester: { user: 'node', groups: ['system:masters'] }, cause: 'test' };
  cluster.world.timers.every(250, () => {
    for (const { metadata, spec, status } of cache.of(resources.pods).list())
      if (spec.containers[0]?.name === 'audit' && status?.phase === 'Pending')
        void registry.modify(resources.pods, metadata, 'status', ended, writes).catch(() => undefined);
  });
  expect(await prove()).toMatchObject({ phase: 'Failed', message: expect.stringMatching(/audit.*3/) });
});

test.each(['db', 'web'])('%s fails it if it does not stay ready', async (service) => {
  const { cluster, prove } = await openProof();
  cluster.world.timers.every(250, () => {
    for (const pod of cluster.core.cache.of(resources.pods).list())
      if (
        pod.metadata.namespace !== 'shop' &&
        pod.status?.containerStatuses?.some(({ name, state }) => name === service && state?.running)
      )
        cluster.crash(pod);
  });
  expect(await prove()).toMatchObject({ phase: 'Failed', message: expect.stringContaining(service) });
});

test('a backup without a record is opened, and lists its tables', async () => {
  const { prove } = await openProof();
  expect(await prove({ saved: { contents: {} }, spec: { purpose: 'Inspection' } })).toMatchObject({
    phase: 'Passed',
    text: expect.stringContaining('shop in db has 1 table and 5 rows: orders 5'),
  });
});
