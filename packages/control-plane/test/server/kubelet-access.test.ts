import { X509Certificate } from 'node:crypto';
import { promisify } from 'node:util';
import type { agentV1 } from '@berth/wire';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient, adminIdentity } from '../../../../test/support/control-plane/running-server.ts';
import { mayBeCertified } from '../../src/gateway/kubelet-access.ts';
import { createCertificateRequest, generateKeyPair } from '../../src/pki/x509.ts';
import { startServerWithNode } from './server-with-node.ts';

let cluster: Awaited<ReturnType<typeof startServerWithNode>>;
beforeAll(async () => {
  cluster = await startServerWithNode();
});
afterAll(() => cluster[Symbol.asyncDispose]());

function review(request: Partial<agentV1.KubeletRequest>): Promise<agentV1.KubeletRequestReview> {
  const { client } = cluster.agent;
  const ask = promisify<agentV1.KubeletRequest, agentV1.KubeletRequestReview>(client.reviewKubeletRequest.bind(client));
  return ask({ authorization: '', certificate: Buffer.alloc(0), subresources: ['metrics'], ...request });
}

async function post(path: string, body: object) {
  return (await cluster.admin.send(path, { method: 'POST', body })).body;
}

test('a token may read what a role allows on the subresources of the asking node', async () => {
  const { status } = await post('/api/v1/namespaces/default/serviceaccounts/default/token', { spec: {} });
  const authorization = `Bearer ${(status as { readonly token: string }).token}`;
  const user = 'system:serviceaccount:default:default';
  expect(await review({ authorization })).toEqual({ user, allowed: false });
  const rule = (resource: string, node: string) => ({
    apiGroups: [''],
    verbs: ['get'],
    resources: [resource],
    resourceNames: [node],
  });
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  await post(`${rbac}/clusterroles`, {
    metadata: { name: 'scrape' },
    rules: [rule('nodes/metrics', 'n1'), rule('nodes/stats', 'n2')],
  });
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'scrape' };
  await post(`${rbac}/clusterrolebindings`, {
    metadata: { name: 'scrape' },
    roleRef,
    subjects: [{ kind: 'User', name: user }],
  });
  expect(await review({ authorization })).toEqual({ user, allowed: true });
  expect(await review({ authorization, subresources: ['stats'] })).toEqual({ user, allowed: false });
  expect(await review({ authorization: `${authorization}x` })).toEqual({ user: '', allowed: false });
});

test("an administrator's certificate is accepted, and a serving certificate is not accepted as a client certificate", async () => {
  const admin = await adminIdentity(cluster.server.kubeconfigPath);
  expect(await review({ certificate: new X509Certificate(admin.certificate).raw })).toEqual({
    user: 'berth-admin@s1',
    allowed: true,
  });
  await cluster.admin.until('/api/v1/nodes/n1', ({ body }) => JSON.stringify(body).includes('InternalIP'));
  const { client } = cluster.agent;
  const issue = promisify<agentV1.ServingCertificateRequest, agentV1.ServingCertificate>(
    client.issueServingCertificate.bind(client),
  );
  const keys = await generateKeyPair();
  const request = await createCertificateRequest(keys, 'kubernetes');
  const issued = await issue({ request });
  const certificate = new X509Certificate(issued.certificate);
  expect(certificate.verify(new X509Certificate(admin.caCertificate).publicKey)).toBe(true);
  // The node has reported 127.0.0.1, at which clients expect a server.
  expect(certificate).toMatchObject({
    subject: 'O=system:nodes\nCN=system:node:n1',
    keyUsage: ['1.3.6.1.5.5.7.3.1'],
    subjectAltName: undefined,
  });
  expect(await review({ certificate: certificate.raw })).toEqual({ user: '', allowed: false });
  const holder = new ApiClient(cluster.server.url, { certificate: issued.certificate, privateKey: keys.privateKey });
  const renewal = { method: 'POST', body: { certificateRequest: request } };
  expect((await holder.send('/berth/v1/certificates/renew', renewal)).status).toBe(401);
});

test.each([
  ['192.0.2.5', '198.51.100.1:40000', true],
  ['192.0.2.1', '192.0.2.1:40000', true],
  ['192.0.2.1', '192.0.2.5:40000', false],
  ['192.0.2.1', '192.0.2.10:40000', false],
  ['10.96.0.1', '10.96.0.1:40000', false],
  ['kubernetes.default', '192.0.2.5:40000', false],
])(
  'with a server at 192.0.2.1, a node that reports %s and connects from %s is certified for it: %s',
  (ip, peer, wanted) => {
    const options = { isServerAddress: (address: string) => address === '192.0.2.1', serviceCidr: '10.96.0.0/16' };
    expect(mayBeCertified(options, ip, peer)).toBe(wanted);
  },
);
