import { formatTime } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { runTwice } from '../../../test/support/controllers/loops.ts';
import { podCertificateExpiryController } from '../src/certificate-request-expiry.ts';

test.each([
  [14, []],
  [16, ['delete']],
])('a request for the certificate of a pod, %d minutes after it was created: %j', (minutes, writes) => {
  const cluster = new FakeCluster();
  cluster.create('podcertificaterequests.certificates.k8s.io', {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'PodCertificateRequest',
    metadata: {
      name: 'req-1',
      namespace: 'default',
      creationTimestamp: formatTime(cluster.now.wallMs - minutes * 60_000),
    },
  } as never);
  const plan = runTwice(cluster, podCertificateExpiryController, 'default/req-1');
  expect(plan.writes.map(({ kind }) => kind)).toEqual(writes);
});
