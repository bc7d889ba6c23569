import {
  type Kind,
  localVolumeDriver,
  missingDirectoriesAnnotation,
  missingDirectoriesText,
  missingDirectoriesValue,
  resources,
  volumeFaultOn,
} from '@berth/api';
import { clusterHealth } from '@berth/api/health';
import { expect, test } from 'vitest';
import { claim, VolumeCluster, volume } from '../support/claims.ts';

const csi = { driver: localVolumeDriver, volumeHandle: 'dir', volumeAttributes: { node: 'n1' } };
const lacks = (...names: readonly string[]): string =>
  `/volumes ${missingDirectoriesText(names.map((directory) => ({ directory, claim: 'other/secret' })))} Restore them`;

test.each([
  ['DirectoryMissing', lacks('a', 'dir'), ['Critical']],
  ['DirectoryMissing', lacks('other-dir'), []],
  ['DirectoryMissing', lacks('dir', ...Array.from({ length: 100 }, (_, at) => `a${at}`)), ['Warning']],
  ['DiskNotMounted', 'the marker is missing', ['Critical']],
])('a team that cannot read nodes learns what concerns its volume (%#: %s)', (reason, message, severities) => {
  const cluster = new VolumeCluster();
  const report = (status: string) => {
    cluster.editStatus('nodes', 'n1', { conditions: [{ type: 'VolumesUnavailable', status, reason, message }] });
    cluster.loops.settle();
    const list = (kind: Kind) => (kind === resources.persistentVolumeClaims ? cluster.of(kind).list() : []);
    return clusterHealth(list as never, { servers: [], problems: [] }, cluster.now.wallMs).problems;
  };
  cluster.have(
    { kind: 'Node', metadata: { name: 'n1' } },
    volume('v', { csi }, { annotations: { 'folder.berth.dev/made': 'yes' } }),
    claim('data'),
  );
  const problems = report('True');
  expect(problems).toMatchObject(severities.map((severity) => ({ code: 'VolumeUnavailable', severity })));
  expect([JSON.stringify(problems).includes('secret'), report('False')]).toEqual([false, []]);
});

test.each([
  [['a', 'dir'], 'DirectoryMissing'],
  [['other-dir'], undefined],
  [['dir', ...Array.from({ length: 100 }, (_, at) => `a${at}`)], 'DirectoryMayBeMissing'],
])("the node's list of missing directories decides, whatever its message says (%#)", (names, fault) => {
  const metadata = { annotations: { [missingDirectoriesAnnotation]: missingDirectoriesValue(names) } };
  const conditions = [{ type: 'VolumesUnavailable', status: 'True', reason: 'DirectoryMissing', message: lacks('x') }];
  expect(volumeFaultOn({ apiVersion: 'v1', kind: 'Node', metadata, spec: {}, status: { conditions } }, 'dir')).toBe(
    fault,
  );
});
