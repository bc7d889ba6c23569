import { engineSettingsKey } from '@berth/api';
import { savedFileName } from '@berth/api/backup';
import { fileDeliveryKey } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { deliveredFiles } from '../src/copies/delivered-files.ts';

/** A release whose service mounts the claim `app`, and has its list of files in this Secret. */
function release(secretName: string, subPath?: string) {
  const annotations = { [engineSettingsKey('web')]: JSON.stringify({ files: { '/app': { list: 'list' } } }) };
  const spec = {
    containers: [{ name: 'web', volumeMounts: [{ name: 'app', mountPath: '/app', subPath }] }],
    volumes: [
      { name: 'app', persistentVolumeClaim: { claimName: 'app' } },
      { name: 'list', secret: { secretName } },
    ],
  };
  return { workloads: [{ workload: { kind: 'Deployment', spec: { template: { metadata: { annotations }, spec } } } }] };
}

function pathsOf(replaced: readonly string[], planned: ReturnType<typeof release>): readonly string[] {
  const replaces = Object.fromEntries(replaced.map((name) => [name, ['0']]));
  const delivery = { id: '1', files: { kept: '1' }, untracked: [], replaces };
  const data = { [fileDeliveryKey]: btoa(JSON.stringify(delivery)) };
  const contents = ['old', 'new'].map((name) => ({ kind: 'Secret', metadata: { name }, data }));
  const session = { contents, planned, serving: release('old'), servicesOf: () => planned.workloads };
  return deliveredFiles(session as never).map(({ claim, path }) => `${claim}:${path}`);
}

test('only the files that this release replaces are left out of the comparison', () => {
  expect(pathsOf(['src/a.php'], release('new'))).toEqual(['app:src/a.php']);
  expect(pathsOf(['a.ini'], release('new', 'conf'))).toEqual(['app:conf/a.ini']);
  expect(pathsOf([''], release('new'))).toEqual([`app:${savedFileName}`]);
  expect(pathsOf(['src/a.php'], release('old'))).toEqual([]);
});
