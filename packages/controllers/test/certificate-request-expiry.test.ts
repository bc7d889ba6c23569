import { formatTime } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { runTwice } from '../../../test/support/controllers/loops.ts';
import { certificateRequestExpiryController } from '../src/certificate-request-expiry.ts';

const resource = 'certificatesigningrequests.certificates.k8s.io';
const hourMs = 3_600_000;
let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
});

function request(name: string, ageMs: number, conditions: readonly object[] = []): void {
  const creationTimestamp = formatTime(cluster.now.wallMs - ageMs);
  cluster.create(resource, {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { name, creationTimestamp },
    status: { conditions },
  } as never);
}

test.each([
  ['has been pending for an hour', 1, undefined, false],
  ['has been pending for a day', 25, undefined, true],
  ['was approved half an hour ago', 30, 0.5, false],
  ['was approved two hours ago', 3, 2, true],
])('a request that %s: deleted is %s', (_what, ageHours, answeredHours, isGone) => {
  const lastUpdateTime = formatTime(cluster.now.wallMs - (answeredHours ?? 0) * hourMs);
  request(
    'ann',
    ageHours * hourMs,
    answeredHours === undefined ? [] : [{ type: 'Approved', status: 'True', lastUpdateTime }],
  );
  const { writes } = runTwice(cluster, certificateRequestExpiryController, 'ann');
  expect(writes.map(({ kind }) => kind)).toEqual(isGone ? ['delete'] : []);
});
